using System.Globalization;
using Orleans.Configuration;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>
/// Overlapping transfers on three silos of one cluster and one of another, with random delays, failures and
/// deactivations. A seed fixes the random numbers, but not the order of the threads.
/// </summary>
public sealed class StormTests(ITestOutputHelper output)
{
    private const int SideBySide = 12;

    [Fact]
    public Task A_few_seeds_leave_each_transfer_whole() => RunAsync(Bank.AddUsual, first: 0, count: 3, transfers: 24);

    [Fact]
    [Trait("Category", "Slow")]
    public Task Many_seeds_leave_each_transfer_whole() => RunAsync(Bank.AddUsual, first: 3, count: 24, transfers: 100);

    /// <summary>It ends at the first wrong transfer.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_seeds_find_a_wrong_transfer_without_the_guard()
    {
        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => RunAsync(
            static silo => silo.AddCasPaxosGrainStorageAsDefault(static options => options.GuardTransactions = false)
                .UseTransactions(),
            first: 3,
            count: 240,
            transfers: 100,
            ignoresHangs: true));

        output.WriteLine(failure.Message);
        Assert.Contains(Scene.Wrong, failure.Message, StringComparison.Ordinal);
    }

    private static void Shorten(ISiloBuilder silo) => silo
        .Configure<SiloMessagingOptions>(static options => options.ResponseTimeout = TimeSpan.FromSeconds(3))
        .Configure<GrainCollectionOptions>(static options => options.DeactivationTimeout = TimeSpan.FromSeconds(6))
        .Configure<TransactionalStateOptions>(static options =>
        {
            options.LockTimeout = TimeSpan.FromMilliseconds(400);
            options.LockAcquireTimeout = options.PrepareTimeout = TimeSpan.FromMilliseconds(600);
            options.RemoteTransactionPingFrequency = TimeSpan.FromMilliseconds(200);
        });

    private Task RunAsync(Action<ISiloBuilder> add, int first, int count, int transfers, bool ignoresHangs = false) =>
        new Bank { Patience = TimeSpan.FromSeconds(ignoresHangs ? 20 : 120) }.RunAsync(async bank =>
        {
            first = Environment.GetEnvironmentVariable("CASPAXOS_SEED") is { } replayed
                ? int.Parse(replayed, CultureInfo.InvariantCulture)
                : first;
            foreach (var cluster in (string[])["blue", "blue", "blue", "green"])
            {
                await bank.AddSiloAsync(cluster, add + Shorten);
            }

            await Parallel.ForEachAsync(
                Enumerable.Range(first, count),
                new ParallelOptions { MaxDegreeOfParallelism = SideBySide },
                async (seed, stop) =>
                {
                    try
                    {
                        output.WriteLine($"Seed {seed}: {await new Storm(bank, seed).RunAsync(transfers, stop)}");
                    }
                    catch (InvalidOperationException failure)
                    {
                        if (!ignoresHangs || !failure.Message.StartsWith(Scene.Hangs, StringComparison.Ordinal))
                        {
                            throw new InvalidOperationException($"CASPAXOS_SEED={seed}: {failure.Message}");
                        }
                    }
                });
        });

    private sealed class Storm : Scene
    {
        private const int Callers = 4;

        private readonly Random _random;
        private readonly int _silos;
        private readonly int _failurePermille;
        private volatile bool _isOver;
        private string? _outage;
        private int _number;

        /// <summary>The seeds take turns: single activations, duplicates in one cluster, and two clusters.</summary>
        public Storm(Bank bank, int seed)
            : base(bank)
        {
            _random = new(seed);
            (_silos, _failurePermille) = (seed % 3 == 2 ? 4 : 3, _random.Next(5, 30));
            GrainClass = seed % 3 == 1 ? typeof(SplitBookGrain) : typeof(PlainBookGrain);
        }

        public async Task<string> RunAsync(int transfers, CancellationToken stop)
        {
            var deactivations = DeactivateAsync();
            try
            {
                await Task.WhenAll(Enumerable.Range(0, Callers).Select(_ => CallAsync(transfers, stop)));
            }
            finally
            {
                _isOver = true;
            }

            await deactivations;
            if (GrainClass == typeof(SplitBookGrain))
            {
                await EndDuplicatesAsync();
            }

            var verdicts = await JudgeAsync();

            // No account may stay unable to commit.
            while (await TransferAsync(++_number, "abBcd", silo: Reader) != Told.Acknowledged)
            {
                Assert.InRange(_number, 0, transfers + 500);
            }

            await JudgeAsync();
            return string.Join(", ", verdicts.CountBy(static one => one.Told).OrderBy(static one => one.Key));
        }

        public override async Task<bool> PassAsync(string step)
        {
            if (_isOver)
            {
                return true;
            }

            await Task.Delay(Next(100) switch { < 80 => 0, < 98 => Next(20), _ => Next(400) });
            var fails = Next(1000) < _failurePermille || (step == _outage && Next(2) == 0);
            if (fails && step.Contains("write", StringComparison.Ordinal))
            {
                _outage = $"read {step[^1]}";
            }
            else if (step == _outage)
            {
                _outage = null;
            }

            return !fails;
        }

        private async Task CallAsync(int transfers, CancellationToken stop)
        {
            while (!stop.IsCancellationRequested
                && Interlocked.Increment(ref _number) is var number && number <= transfers)
            {
                // Most transfers take their locks in one order, or deadlocks would abort nearly all.
                var accounts = "abBcd".OrderBy(_ => Next(1000)).Take(2 + Next(3) * Next(2));
                var chosen = string.Concat(Next(8) == 0 ? accounts : accounts.Order());
                var writes = Next(4) == 0 ? Next(chosen.Length) : chosen.Length;
                await TransferAsync(number, chosen[..writes], chosen[writes..], NextSilo());
            }
        }

        /// <summary>
        /// A real directory ends duplicates, but the split one could send votes and answers to the wrong activation for
        /// good. So all activations end, and the cluster of one silo takes over.
        /// </summary>
        private async Task EndDuplicatesAsync()
        {
            Reader = 3;
            while (!Activations.IsEmpty)
            {
                var ends = new List<Task>();
                while (Activations.TryDequeue(out var activation))
                {
                    activation.Deactivate(new(DeactivationReasonCode.DuplicateActivation, "The storm is over."));
                    ends.Add(activation.Deactivated);
                }

                await Task.WhenAll(ends).WaitAsync(Bank.Patience);
            }
        }

        private async Task DeactivateAsync()
        {
            var pauseMax = 400 + Next(1600);
            while (!_isOver)
            {
                await Task.Delay(Next(pauseMax));
                var account = "abcd"[Next(4)];
                var grain = Grain(account, NextSilo());
                (Next(3) == 0 ? grain.LeaveAsync() : grain.DeactivateAsync()).Ignore();
                await Task.Delay(Next(20));
                Grain(account, Next(_silos)).ActivateAsync().Ignore();
            }
        }

        /// <summary>The other cluster gets few calls, as the two would otherwise fail most of each other's.</summary>
        private int NextSilo() => Next(10) == 0 ? Next(_silos) : GrainClass == typeof(SplitBookGrain) ? 0 : Next(3);

        private int Next(int bound)
        {
            lock (_random)
            {
                return _random.Next(bound);
            }
        }
    }
}
