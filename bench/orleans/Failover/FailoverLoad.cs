using Orleans.Streams;

namespace CasPaxos.Bench;

/// <summary>Makes calls at a steady rate, whether or not earlier ones have ended. It repeats none.</summary>
internal sealed class FailoverLoad(IClusterClient cluster, Action<TimedCall> record)
{
    public const int Tallies = 300;

    private const int Streams = 31;
    private const int Purses = 40;

    private readonly List<Task> _calls = [];

    /// <summary>Each second: 50 writes of active grains, 17 of new ones, 17 events and 5 transactions.</summary>
    public Task RunInSiloAsync(bool hasStreams, bool hasTransactions, Func<bool> continues) =>
        RepeatAsync(TimeSpan.FromMilliseconds(20), continues, number =>
        {
            Add(TimedCall.Calls, number % Tallies);
            if (number % 3 == 0)
            {
                Add(TimedCall.Calls, Tallies + number);
            }

            if (number % 3 == 1 && hasStreams)
            {
                Start(TimedCall.Streams, number, () => cluster.GetStreamProvider(StreamSilo.Provider)
                    .GetStream<int>(ArrivalGrain.Namespace, $"{number % Streams}").OnNextAsync(number));
            }

            if (number % 10 == 2 && hasTransactions)
            {
                var purse = number / 10 % Purses;
                Start(TimedCall.Transactions, purse, () =>
                    cluster.GetGrain<IPurseGrain>(purse).AddAsync(1, cluster.GetGrain<IPurseGrain>(Purses + purse)));
            }
        });

    /// <summary>Each second: 25 writes of active grains.</summary>
    public Task RunInClientAsync(Func<bool> continues) =>
        RepeatAsync(TimeSpan.FromMilliseconds(40), continues, number => Add(TimedCall.ClientCalls, number % Tallies));

    private async Task RepeatAsync(TimeSpan interval, Func<bool> continues, Action<int> step)
    {
        using var timer = new PeriodicTimer(interval);
        for (var number = 0; continues() && await timer.WaitForNextTickAsync(); number++)
        {
            step(number);
        }

        await Task.WhenAll(_calls);
    }

    private void Add(string kind, int key) => Start(kind, key, () => cluster.GetGrain<ITallyGrain>(key).AddAsync());

    private void Start(string kind, int key, Func<Task> call) =>
        _calls.Add(Task.Run(async () => record(await TimedCall.MakeAsync(kind, key, call))));
}
