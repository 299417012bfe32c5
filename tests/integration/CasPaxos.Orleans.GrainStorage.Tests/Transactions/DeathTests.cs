using System.Net;
using CasPaxos.Simulation;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>After the death of a silo, participants ask at once (rule T12). Orleans' own pings never come.</summary>
public sealed class DeathTests
{
    private const string Expected = "1 aborted, 9 acknowledged";

    [Fact]
    public async Task A_participant_learns_that_its_coordinator_has_forgotten_it_and_a_running_commit_goes_on() =>
        Assert.Equal(Expected, await TellAsync(new Bank(), Bank.AddUsual));

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task A_participant_that_does_not_ask_hangs()
    {
        var broken = StoryTests.Break(new Mutant(
            "guard-waits-for-the-next-ping",
            "The death of a silo causes no question.",
            new Patch("guard/GuardedStorage.cs", "silo.Deaths.Add(grain, _questions);", "")));

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(
            () => TellAsync(new Bank { Patience = TimeSpan.FromSeconds(15) }, broken));

        Assert.StartsWith("did Cancel b 1", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task A_coordinator_that_answers_every_question_aborts_a_healthy_transaction()
    {
        var broken = StoryTests.Break(new Mutant(
            "guard-aborts-for-any-death",
            "An early question takes the lock of a transaction that is still running.",
            new Patch("guard/GuardedCalls.cs", "queue.IsLockedBy(id)", "false")));

        Assert.Equal("1 aborted, 9 aborted", await TellAsync(new Bank(), broken));
    }

    private static async Task<string> TellAsync(Bank bank, Action<ISiloBuilder> add)
    {
        var result = "";
        await bank.RunAsync(async _ =>
        {
            await bank.AddSiloAsync("blue", add);
            result = await new Story(bank).RunAsync(story => DieAsync(bank, story));
        });
        return result;
    }

    /// <summary>Both transfers are prepared. As in a crash, a forgets the first, and tells nobody.</summary>
    private static async Task DieAsync(Bank bank, Story story)
    {
        var (lost, late) = (story.Hold("PrepareAndCommit a 1"), story.Hold("PrepareAndCommit x 9"));
        var told = Task.WhenAll(story.TransferAsync(1, "ab"), story.TransferAsync(9, "xy"));
        await story.SeenAsync("did Prepared a 1", "did Prepared x 9");
        await story.ReactivateAsync('a');

        await AddDeadSiloAsync(bank.Silos[0]);

        await story.SeenAsync("did Cancel b 1", "did Ping x 9");
        await story.ReadAsync('b');
        lost.Open();
        late.Open();
        await told;
    }

    private static async Task AddDeadSiloAsync(IServiceProvider silo)
    {
        var table = silo.GetRequiredService<IMembershipTable>();
        var entry = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, FreePorts.Next(), generation: 1),
            SiloName = "without a process",
            HostName = "localhost",
            Status = SiloStatus.Dead,
            StartTime = DateTime.UtcNow,
            IAmAliveTime = DateTime.UtcNow,
        };
        await Eventually.HoldsAsync(
            async () => await table.InsertRowAsync(entry, (await table.ReadAllAsync()).Version.Next()));
        await silo.GetRequiredService<IClusterMembershipService>().Refresh();
    }
}
