using CasPaxos.Orleans.Direct.Transactions;
using CasPaxos.Orleans.Guarding;
using CasPaxos.Simulation;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Transactions;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>The drain before a graceful stop (rule T11), and the retry of transactions that fail anyway.</summary>
public sealed class StopTests
{
    private int _attempts;

    [Fact]
    public Task A_grain_is_drained_before_the_silo_with_its_directory_entry_says_that_it_stops() =>
        StopAsync(new Bank(), Bank.AddUsual);

    [Fact]
    [Trait("Category", "Slow")]
    [Trait("Category", "Release")]
    public async Task A_mutant_is_caught()
    {
        var broken = StoryTests.Break(new Mutant(
            "guard-drains-after-the-news",
            "A grain keeps its transactions until its directory entry is lost.",
            new Patch("guard/GuardedDrain.cs", "grain.Deactivate(reason);", "")));

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(
            () => StopAsync(new Bank { Patience = TimeSpan.FromSeconds(20) }, broken));

        Assert.StartsWith("ended a", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public Task A_transfer_that_has_lost_its_lock_is_repeated_and_applied_once() => new Bank().RunAsync(async bank =>
    {
        await bank.AddSiloAsync("blue", Bank.AddUsual);
        var story = new Story(bank);
        var client = bank.Silos[0].GetRequiredService<ITransactionClient>();

        await TransactionRetry.RunAsync(() => client.RunTransaction(TransactionOption.Create, async () =>
        {
            await story.Grain('a').BookAsync(Bank.Main, ++_attempts);
            await (_attempts == 1 ? story.ReactivateAsync('a') : Task.CompletedTask);

            // An inner retry would repeat its step in a transaction that is aborted already.
            var inner = 0;
            await Assert.ThrowsAsync<OrleansCascadingAbortException>(() => TransactionRetry.RunAsync(
                () => Task.FromException(new OrleansCascadingAbortException($"{++inner}"))));
            Assert.Equal(1, inner);
        }));

        Assert.Equal(2, Assert.Single(await story.ReadAsync('a')));
    });

    [Theory]
    [InlineData(typeof(OrleansCascadingAbortException), 3)]
    [InlineData(typeof(OrleansTransactionInDoubtException), 1)]
    [InlineData(typeof(OrleansReadOnlyViolatedException), 1)]
    [InlineData(typeof(TimeoutException), 1)]
    public async Task Only_a_passing_abort_is_repeated_and_only_so_often(Type failure, int attempts)
    {
        await Assert.ThrowsAsync(failure, () => TransactionRetry.RunAsync(() =>
            Task.FromException<int>((Exception)Activator.CreateInstance(failure, $"{++_attempts}")!)));

        Assert.Equal(attempts, _attempts);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(101)]
    public Task The_number_of_attempts_has_limits(int attempts) => Assert.ThrowsAsync<ArgumentOutOfRangeException>(
        () => TransactionRetry.RunAsync(static () => Task.CompletedTask, attempts));

    private static Task StopAsync(Bank bank, Action<ISiloBuilder> add) => bank.RunAsync(async _ =>
    {
        var stop = new SlowStop();
        await bank.AddSiloAsync("blue", add);
        await bank.AddSiloAsync("blue", silo => add(silo.ConfigureServices(
            services => services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(stop))));
        var leaving = bank.Silos[1].GetRequiredService<ISiloStatusOracle>();
        Story story;
        do
        {
            await Task.Yield();
            story = new Story(bank);
        }
        while (!leaving.SiloAddress.Equals(
            DrainInternals.FindDirectoryOwner(bank.Silos[0], story.Grain('a').GetGrainId())));

        await story.TransferAsync(9, "a");
        var stopping = bank.Silos[1].GetRequiredService<IHost>().StopAsync();
        try
        {
            await story.SeenAsync("ended a");
            Assert.Equal(SiloStatus.Active, leaving.CurrentStatus);
        }
        finally
        {
            stop.End.SetResult();
            await stopping;
        }

        Assert.Equal(9, Assert.Single(await story.ReadAsync('a')));
    });

    /// <summary>Keeps a stopping silo from changing its status.</summary>
    private sealed class SlowStop : ILifecycleParticipant<ISiloLifecycle>
    {
        public TaskCompletionSource End { get; } = new();

        public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
            nameof(SlowStop), ServiceLifecycleStage.Active, static _ => Task.CompletedTask, End.Task.WaitAsync);
    }
}
