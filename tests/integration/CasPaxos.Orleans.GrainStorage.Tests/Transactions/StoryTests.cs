using CasPaxos.Orleans.Guarding;
using CasPaxos.Simulation;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Configuration;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>A transaction is applied to all of its grains or to none, and no grain hangs (rules T1 to T10).</summary>
public sealed class StoryTests
{
    private const string Ledger = "guard/TransactionLedger.cs";
    private const string Calls = "guard/GuardedCalls.cs";
    private const string Drain = "guard/GuardedDrain.cs";

    private static readonly Patch NoEnd = new(Ledger, "HasEnded |= _wasRead", "HasEnded |= false && _wasRead");

    /// <summary>Each mutant, how its stories must fail, and these stories.</summary>
    private static readonly (Mutant Mutant, string Failure, string[] Stories)[] Broken =
    [
        (new(
            "guard-writes-after-failure",
            "A write follows a failed write and a failed read.",
            NoEnd,
            new Patch("guard/GuardedStorage.cs", "!Ledger.MayWrite || ", "")),
            Scene.Wrong, ["outage", "outage-applied"]),
        (new("guard-reads-after-failure", "An activation survives a failed reload.", NoEnd),
            Scene.Hangs, ["hang-after-outage"]),
        (new(
            "guard-loads-aborted-records",
            "A load shows all prepare records.",
            new Patch(Ledger, "if (live is [] || ", "if (live is not null || ")),
            Scene.Wrong, ["slow-write", "cascade"]),
        (new(
            "guard-prepares-at-once",
            "A prepare record is stored behind a loaded one.",
            new Patch(Ledger, "static one => one.WasLoaded", "static one => false")),
            Scene.Wrong, ["gap"]),
        (new(
            "guard-keeps-the-lock",
            "A transaction keeps its lock after the answer that it is aborted.",
            new Patch(Calls, "await Manager.PrepareAndCommit(", "if (false) await Manager.PrepareAndCommit(")),
            Scene.Wrong, ["early-question", "early-question-to-committer"]),
        (new(
            "guard-answers-without-rewrite",
            "Another activation can commit after the answer that the transaction is aborted.",
            new Patch(Calls, "await state.RewriteAsync();\n        await Manager.Ping", "await Manager.Ping")),
            Scene.Wrong, ["green-asks"]),
        (new(
            "guard-confirms-without-rewrite",
            "An outdated activation acknowledges a confirmation.",
            new Patch(Ledger, "_storedTime < time ?", "false ?")),
            Scene.Wrong, ["green-confirms"]),
        (new(
            "guard-shares-timestamps",
            "Two transactions may have one timestamp.",
            new Patch(Ledger, "_claims[time] == id", "true")),
            Scene.Wrong, ["same-time", "same-time-at-committer"]),
        (new(
            "guard-waits-in-deactivation",
            "Calls wait for messages that a deactivating grain does not take.",
            new Patch(Calls, "Task.WhenAny(call, overdue)", "Task.WhenAny(call)")),
            Scene.Hangs, ["hang-in-deactivation"]),
        (new(
            "guard-aborts-decided-transaction",
            "A deactivation aborts a transaction whose commit is being written.",
            new Patch(Ledger, "=> time > _decidedTime", "=> true")),
            Scene.Wrong, ["commit-in-deactivation"]),
        (new(
            "guard-cancels-confirmed-transaction",
            "A late Cancel aborts what a running write commits.",
            new Patch(Ledger, "!_confirming.Contains(id)", "true")),
            Scene.Wrong, ["late-cancel"]),
        (new(
            "guard-drops-locks",
            "An activation ends although a transaction has its lock.",
            new Patch(Drain, "queue => queue.IsBusy", "queue => false")),
            "9 aborted", ["drain-takes-second-call"]),
        (new(
            "guard-ignores-own-messages",
            "After the drain, a running call waits for the messages to its own grain.",
            new Patch(Drain, "held.Admit(IsOfProtocol);", "")),
            Scene.Hangs, ["own-transaction-in-deactivation"]),
        (new(
            "guard-keeps-waiters",
            "After the drain, calls still wait for the lock.",
            new Patch(Drain, "queue => queue.AbortWaiters()", "queue => { }")),
            Scene.Hangs, ["waiter-in-deactivation"]),
    ];

    public static TheoryData<string> Mutants => [.. Broken.Select(static one => one.Mutant.Name)];

    [Fact]
    public async Task Each_story_ends_as_it_must()
    {
        var results = await TellAsync(new Bank(), Bank.AddUsual, Stories.All.Keys);

        var others = results.Except(Stories.All.Select(static story => $"{story.Key}: {story.Value.Result}")).ToList();
        Assert.True(others is [], string.Join('\n', others));
    }

    [Theory]
    [MemberData(nameof(Mutants))]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task A_mutant_is_caught(string name)
    {
        var (mutant, failure, stories) = Broken.Single(one => one.Mutant.Name == name);
        var bank = failure == Scene.Hangs ? new Bank { Patience = TimeSpan.FromSeconds(8) } : new Bank();

        var results = await TellAsync(bank, Break(mutant), stories);

        Assert.All(results, result => Assert.True(result.Contains($": {failure}", StringComparison.Ordinal), result));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_activation_that_learns_no_outcome_ends()
    {
        var mutant = new Mutant(
            "guard-waits-for-outcome",
            "An activation waits for an outcome that goes to another one.",
            new Patch("guard/GuardedWatch.cs", "queue.Name == name", "false"));

        var (whole, broken) = (TellAsync(Bank.AddUsual, seconds: 120), TellAsync(Break(mutant), seconds: 20));

        Assert.Equal("9 acknowledged", await whole);
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => broken);
        Assert.StartsWith("ended b", failure.Message, StringComparison.Ordinal);

        static async Task<string> TellAsync(Action<ISiloBuilder> add, int seconds)
        {
            var result = "";
            await new Bank { Patience = TimeSpan.FromSeconds(seconds) }.RunAsync(async bank =>
            {
                await bank.AddSiloAsync("blue", add + (static silo => silo.Configure<TransactionalStateOptions>(one =>
                    one.PrepareTimeout = one.RemoteTransactionPingFrequency = TimeSpan.FromSeconds(5))));
                result = await new Story(bank).RunAsync(DrainStories.NoOutcomeAsync);
            });
            return result;
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public Task A_client_may_wait_longer_than_the_timeout_of_the_silos() => new Bank().RunAsync(static async bank =>
    {
        var timeout = TimeSpan.FromSeconds(2);
        await bank.AddSiloAsync("blue", silo =>
            Bank.AddUsual(silo.Configure<SiloMessagingOptions>(options => options.ResponseTimeout = timeout)));
        await bank.AddClientAsync("blue");
        var story = new Story(bank);
        var confirm = story.Hold("Confirm b 9");
        await story.TransferAsync(9, "ab", silo: 1);

        var waiting = Task.WhenAll(
            story.TransferAsync(2, "", reads: "b", silo: 1), story.TransferAsync(3, "b", silo: 1));
        await story.SeenAsync("got CommitReadOnly b 2", "got PrepareAndCommit b 3");
        await Task.Delay(2 * timeout);
        confirm.Open();

        Assert.Equal([Told.Acknowledged, Told.Acknowledged], await waiting);
    });

    /// <summary>Adds the storage and the transactions, with a mutant in the place of the guard.</summary>
    internal static Action<ISiloBuilder> Break(Mutant mutant)
    {
        var factory = MutantCompiler.Build(mutant, typeof(GuardedStorageFactory));
        return silo =>
        {
            Bank.AddUsual(silo);
            silo.Services.Remove(silo.Services.Single(static service =>
                !service.IsKeyedService && service.ImplementationType == typeof(GuardInstaller)));
            silo.Services.AddTransient(provider => (INamedTransactionalStateStorageFactory)ActivatorUtilities
                .CreateInstance(
                    provider,
                    factory,
                    new NamedTransactionalStateStorageFactory(provider.GetRequiredService<IGrainContextAccessor>())));
        };
    }

    /// <summary>Runs stories side by side in two clusters, and returns the result or the failure of each.</summary>
    private static async Task<string[]> TellAsync(Bank bank, Action<ISiloBuilder> configure, IEnumerable<string> names)
    {
        try
        {
            await bank.AddSiloAsync("blue", configure);
            await bank.AddSiloAsync("green", configure);
            return await Task.WhenAll(names.Select(async name => $"{name}: {await Stories.TellAsync(bank, name)}"));
        }
        finally
        {
            await bank.StopAsync();
        }
    }
}
