using CasPaxos.Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>A write keeps the JSON members that its class lacks (rule J3).</summary>
public sealed class JsonRollbackTests
{
    [Fact]
    public void Carried_members_keep_their_values_and_the_objects_that_they_share() => CheckAll(new());

    [Fact]
    public void A_member_that_was_removed_on_purpose_is_dropped()
    {
        var build = new JsonBuild();

        var text = BinaryBuild.TextOf(build.Rewrite(build.Read<Slimmed>(JsonBuild.RecordOf("""{"Fax":1,"Sms":2}"""))));

        Assert.DoesNotContain("Fax", text);
        Assert.Contains("\"Sms\":2", text);
    }

    [Fact]
    public void Orleans_finds_an_object_that_an_earlier_carried_member_has_too()
    {
        var build = new JsonBuild();
        var home = new Address { Floor = 1 };
        var older = build.Read<(PlainCustomer, Address)>(build.Write((new NotedCustomer { Early = home }, home)));

        var record = build.Rewrite(older);

        Assert.Equal(1, JsonBuild.Orleans.Deserialize<(PlainCustomer, Address)>(new(record.Payload)).Item2?.Floor);
        var (customer, address) = build.Read<(NotedCustomer, Address)>(record);
        Assert.Same(customer.Early, address);
    }

    internal static void CheckAll(JsonBuild build)
    {
        var newer = new NotedCustomer { Early = new() { City = "a" }, Known = new() { City = "b" }, Credit = 1.10m };
        newer.Others = [newer.Early, new() { City = "c" }];
        newer.Late = [newer.Known, newer.Others[1], new() { City = "d" }];
        var older = build.Read<PlainCustomer>(new JsonBuild().Write(newer));

        // The new objects would get the ids of carried ones.
        Edit(older.Known!, older.Others);
        Edit(newer.Known, newer.Others);
        build.Rewrite(older);
        var record = build.Rewrite(older);

        Assert.Equal(Leaves.Of(newer), Leaves.Of(new JsonBuild().Read<NotedCustomer>(record)));
        var byOrleans = JsonBuild.Orleans.Deserialize<NotedCustomer>(
            new(BinaryBuild.TextOf(record).Replace("PlainCustomer", "NotedCustomer", StringComparison.Ordinal)))!;
        Assert.Equal(["edited", "c", "d"], byOrleans.Late.Select(one => one?.City));

        static void Edit(Address known, List<Address> others)
        {
            known.City = "edited";
            others[0].Floor = 9;
            others.RemoveAt(1);
            others.InsertRange(0, [new(), new(), new(), new()]);
        }
    }

    private sealed class NotedCustomer
    {
        public Address? Early { get; set; }

        public Address? Known { get; set; }

        public List<Address> Others { get; set; } = [];

        public List<Address> Late { get; set; } = [];

        public decimal Credit { get; set; }

        public string? Name { get; set; }
    }

    private sealed class PlainCustomer
    {
        public Address? Known { get; set; }

        public List<Address> Others { get; set; } = [];
    }

    [RemovedMembers("Fax")]
    private sealed class Slimmed;
}
