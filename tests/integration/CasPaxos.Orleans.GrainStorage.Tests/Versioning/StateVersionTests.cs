using System.Text;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Transactions;

namespace CasPaxos.Orleans.GrainStorage.Tests.Versioning;

public sealed class StateVersionTests
{
    private readonly RegisterClient _registers = new MemoryCluster().Client();
    private readonly GrainId _grain = Storages.NewGrain();

    [Theory]
    [InlineData(StateSerializer.Default, "0100")]
    [InlineData(StateSerializer.Binary, "0204")]
    public async Task A_build_with_a_downgrade_stores_the_bytes_of_the_build_before(StateSerializer kind, string head)
    {
        await WriteAsync(Build.Plain, new Parcel { Weight = 3 }, kind);
        var before = await ReadStoredAsync(_registers, _grain);

        await RewriteAsync<ParcelV2>(Build.Reader, kind);

        Assert.Equal(head, Convert.ToHexString(before[..2]));
        Assert.Equal(before, await ReadStoredAsync(_registers, _grain));
    }

    [Fact]
    public async Task A_refusal_names_the_versions_and_the_remedy()
    {
        await WriteAsync(Build.Plain, new ParcelV2());

        await RefusesAsync<Parcel>(Build.Plain, @"has version 2, .* only version 1 \(Parcel\).* Deploy a build");
        await RefusesAsync<ParcelV3>(Build.Plain, "Register an upgrade from version 2");
    }

    [Fact]
    public async Task A_broken_upgrade_leaves_the_state_to_the_corrected_one()
    {
        await WriteAsync(Build.Plain, new Parcel { Weight = 3 });

        await RefusesAsync<ParcelV2>(With(_ => null!), "from Parcel to ParcelV2 has returned null");
        await RefusesAsync<ParcelV2>(With(_ => throw new FormatException()), "has thrown FormatException");

        Assert.Equal(3000, (await RewriteAsync<ParcelV2>(Build.Writer)).Weight);

        static Build With(Func<Parcel, ParcelV2> upgrade) => new(services => services.AddCasPaxosStateUpgrade(upgrade));
    }

    [Theory]
    [InlineData(StateSerializer.Default)]
    [InlineData(StateSerializer.Binary)]
    public async Task A_renamed_class_shares_its_states_with_the_former_one(StateSerializer kind)
    {
        await WriteAsync(Build.Plain, new Parcel { Weight = 3 }, kind);

        Assert.Equal(3, (await RewriteAsync<RenamedParcel>(Build.Plain, kind)).Weight);
        Assert.Equal(3, (await RewriteAsync<Parcel>(Build.Plain, kind)).Weight);
    }

    [Theory]
    [InlineData("""{"$type":"@, A.B","Text":"A.B, x","Json":"{\"$type\":\"A.B, x\"}"}""")]
    [InlineData("""[{"$type" : "List`1[[@+Line, x]], y"},{"$type":"@[], x"},{"$type":"A.BC, x"},{"$type":"Z.A.B"}]""")]
    [InlineData("""{"$type":"A.B, x" and no JSON""")]
    public void Only_the_names_of_types_are_renamed(string json)
    {
        var renamed = new JsonRenaming("New", "A.B").ToPresent(Encoding.UTF8.GetBytes(json.Replace("@", "A.B")));

        Assert.Equal(json.Replace("@", "New"), Encoding.UTF8.GetString(renamed.Span));
    }

    [Fact]
    public async Task A_version_that_would_be_ignored_is_refused()
    {
        var hidden = await Assert.ThrowsAsync<ArgumentException>(
            () => WriteAsync<IParcel>(Build.Writer, new ParcelV2()));
        await WriteAsync(Build.Plain, new List<Parcel>());

        Assert.Contains("of the declared class", hidden.Message, StringComparison.Ordinal);
        await RefusesAsync<List<ParcelV2[]>>(Build.Writer, "ParcelV2 .* inside a List");
        await RefusesAsync<TransactionalStateRecord<List<ParcelV2>>>(Build.Writer, "ParcelV2 .* inside a List");
    }

    [Fact]
    public void A_wrong_upgrade_is_refused_when_it_is_added()
    {
        var services = new ServiceCollection().AddCasPaxosStateUpgrade<ParcelV2, ParcelV3>(ParcelV3.From);

        Refuses<ParcelV2, Parcel>("from version 2 to version 1");
        Refuses<Parcel, RenamedParcel>("needs [StateVersion(2)]");
        Refuses<Parcel, ParcelV3>("already has an upgrade, from ParcelV2");
        Refuses<IZero, Parcel>("must be 1 or more");
        Refuses<Parcel, IQualified>("without its assembly");

        void Refuses<TOld, TNew>(string text) => Assert.Contains(
            text,
            Assert.Throws<ArgumentException>(() => services.AddCasPaxosStateUpgrade<TOld, TNew>(_ => default!)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Every_record_keeps_its_version_and_a_damaged_one_is_parsed_or_refused()
    {
        var random = new Random(1);
        for (var i = 0; i < 500; i++)
        {
            var payload = random.GetItems("ab"u8, random.Next(3000));
            var record = new GrainStateRecord(Cleared: false, random.Next(2) == 0 ? null : "name", payload)
            {
                Version = random.GetItems([1, 2, 256, int.MaxValue], 1)[0],
                Shape = new byte[random.Next(3)],
            };
            var stored = record.Encode(packs: random.Next(2) == 0);

            var read = GrainStateRecord.Parse(new("k"), stored);
            Assert.Equal((record.Version, record.FullName, record.Length), (read.Version, read.FullName, read.Length));
            Assert.Equal(payload, read.Payload.ToArray());

            stored[random.Next(Math.Min(16, stored.Length))] = (byte)random.Next(256);
            var failure = Record.Exception(() => GrainStateRecord.Parse(new("k"), stored));
            Assert.True(failure is null or InvalidDataException, $"{failure}");
        }
    }

    [Theory]
    [InlineData("json-state")]
    [InlineData("binary-state")]
    public async Task The_sample_of_format_3_is_upgraded(string file)
    {
        var path = Checkout.PathOf("tests/integration/CasPaxos.Migration.Tests/Samples/state-format-3", file);
        await _registers.PutAsync(KeyOf(_grain), await File.ReadAllBytesAsync(path));

        Assert.Equal((1500, new string('x', 2000)), (await RewriteAsync<ParcelV3>(Build.Writer)).Tell());
    }

    internal static async Task<byte[]> ReadStoredAsync(IRegisterClient registers, GrainId grain) =>
        ((Outcome.Applied)await registers.GetAsync(KeyOf(grain))).Current.Payload.ToArray();

    private static RegisterKey KeyOf(GrainId grain) =>
        GrainStateKey.Of("grains", Storages.ServiceName, grain, "s").Register;

    private Task WriteAsync<T>(Build build, T state, StateSerializer kind = default) =>
        build.Open(_registers, kind).WriteStateAsync("s", _grain, new GrainState<T>(state));

    private async Task<T> RewriteAsync<T>(Build build, StateSerializer kind = default)
    {
        var (storage, state) = (build.Open(_registers, kind), new GrainState<T>());
        await storage.ReadStateAsync("s", _grain, state);
        await storage.WriteStateAsync("s", _grain, state);
        return state.State!;
    }

    private async Task RefusesAsync<T>(Build build, string pattern) =>
        Assert.Matches(pattern, (await Assert.ThrowsAsync<InvalidDataException>(() => RewriteAsync<T>(build))).Message);

    [StateVersion(0)]
    private interface IZero;

    [StateVersion(2, StoredName = "Shop.Order, Shop")]
    private interface IQualified;
}

[GenerateSerializer]
[StateVersion(1, StoredName = "CasPaxos.Orleans.GrainStorage.Tests.Versioning.Parcel")]
internal sealed class RenamedParcel
{
    [Id(0)]
    public long Weight { get; set; }
}
