using System.Text.RegularExpressions;
using CasPaxos.Changes;
using CasPaxos.Client.Tests.Forgetting;
using CasPaxos.Logs;
using CasPaxos.Logs.Formats;
using CasPaxos.Logs.Rules;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Admin;
using CasPaxos.Orleans.Forgetting;
using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Simulation;

namespace CasPaxos.Client.Tests;

/// <summary>Which grain a command may change for a text (rules 50 and 52).</summary>
public sealed class GrainSelectorTests
{
    private static readonly Guid Slot = Guid.NewGuid();

    private readonly RegisterClient _registers = new(
        Configuration.Majority(Guid.NewGuid(), epoch: 1, [Slot]),
        [new MemoryAcceptor(Slot)],
        options: new() { Timeout = TimeSpan.FromMinutes(1) });

    [Theory]
    [InlineData("CustomerGrain/ada", "customer/ada customer/Ada", "customer/ada")]
    [InlineData("\uFEFF customer/ada\r\n", "customer/ada", "customer/ada")]
    [InlineData("'customer/ada'", "customer/ada", "customer/ada")]
    [InlineData("customer/7+eu", "customer/7+eu customer/7", "customer/7+eu")]
    [InlineData("customer/ada+shop@a.org", "customer/ada+shop@a.org", "customer/ada+shop@a.org")]
    [InlineData("customer/a%20b", "customer/a%2520b", "customer/a%2520b")]
    [InlineData("eu/customer/a/b", "eu%2Fcustomer/a%2Fb", "eu%2Fcustomer/a%2Fb")]
    [InlineData("box`1[[int]]/a", "box`1[[int]]/a box`1[[long]]/a", "box`1[[int]]/a")]
    [InlineData("customer/10+eu", "customer/10+eu customer/A+eu", "refused")]
    [InlineData("customer/10+eu", "customer/10+eu", "refused")]
    [InlineData("eu/customer/10", "eu%2Fcustomer/10", "refused")]
    [InlineData("customer/%FF", "customer/%FF customer/%25FF", "refused")]
    [InlineData("customer/ada ", "customer/ada", "refused")]
    [InlineData("Shop.ICustomerGrain/ada", "customer/ada", "refused")]
    [InlineData("BoxGrain<int>/a", "box`1[[long]]/a", "refused")]
    [InlineData("a/b/c", "a/b%2Fc a%2Fb/c", "refused")]
    public async Task Forget_and_undo_change_only_a_grain_that_the_text_names(string text, string stored, string meant)
    {
        var selector = GrainSelector.ReadGrain(text, GrainNotation.Any);
        var target = new UndoTarget(selector, serviceId: null);
        foreach (var key in stored.Split(' ').Select(static grain => $"archive/shop/{grain}/state"))
        {
            await _registers.ExecuteAsync(new(key), new Change.Put(new byte[] { 1, 0 }));
            target.Take(key, default);
        }

        Assert.Equal(meant, await NameAsync(() => Task.FromResult(target.Choose(true).SingleOrDefault())));
        Assert.Equal(meant, await NameAsync(async () =>
            (await new ForgetSearch(_registers, selector, null).FindAsync(deletes: true, default)).Grain));
    }

    [Fact]
    public async Task A_generic_grain_that_has_only_a_reminder_is_found()
    {
        var box = GrainId.Create("box`1[[int]]", "a");
        await _registers.ExecuteAsync(new ReminderKeys("shop").Of(box, "tick"), new Change.Put("{}"u8.ToArray()));
        var search = new ForgetSearch(_registers, GrainSelector.ReadGrain("BoxGrain/a", GrainNotation.Any), null);

        Assert.Equal(box, (await search.FindAsync(deletes: false, default)).Grain?.Id);
    }

    [Theory]
    [InlineData("eu", false)]
    [InlineData("eu/customer", true)]
    public async Task A_journal_belongs_to_the_longest_type_that_has_other_data(string type, bool isTaken)
    {
        await _registers.ExecuteAsync(new("grains/s/eu%2Fcustomer/a/state"), new Change.Put(new byte[] { 1, 0 }));
        var target = new UndoTarget(GrainSelector.ReadType(type, GrainNotation.Any), "s");
        await target.SurveyAsync(_registers, default);

        Assert.Equal(isTaken, target.Take($"{StoredKinds.Journals.Prefix}s/Default/eu/customer/b", default));
    }

    [Fact]
    public void The_printed_options_select_their_grain_and_no_other() => Assert.All(Enumerable.Range(0, 2000), seed =>
    {
        var (service, id) = Names.Any(new SimulationRandom(seed));
        var grain = new SelectedGrain(service, id.Type, id.Key);
        var words = Regex.Match(grain.ToOptions(), @"^--grain '?([^']*)'? --(\w+)$").Groups;
        var selector = GrainSelector.ReadGrain(words[1].Value, Enum.Parse<GrainNotation>(words[2].Value, true));

        Assert.Equal([grain], selector.ListCandidates(service, [GrainType.Create("A"), GrainType.Create("a/a")]));
    });

    [Fact]
    public void Events_that_were_taken_over_may_have_existed_without_a_log()
    {
        var log = new LogRoot(Slot, GrainLogNames.EventsOf("s", GrainId.Create("a", "b")));
        var takenOver = log with { Metadata = log.Metadata.Add(GrainLogNames.TakenOver, "true") };
        var key = LogKeys.Of(log.Name).Text;
        var sources = new EarlierSources([], new HashSet<string>());

        Assert.Null(sources.Find(key, GrainOwner.Of(key, default), LogRootFormat.Encode(log)));
        Assert.NotNull(sources.Find(key, GrainOwner.Of(key, default), LogRootFormat.Encode(takenOver)));
    }

    private static async Task<string?> NameAsync(Func<Task<SelectedGrain?>> choose)
    {
        try
        {
            return (await choose())?.Escaped;
        }
        catch (AdminException refusal) when (Regex.IsMatch(refusal.Message, "--exact|--escaped"))
        {
            return "refused";
        }
    }
}
