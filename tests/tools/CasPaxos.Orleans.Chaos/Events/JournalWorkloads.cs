#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Orleans.EventSourcing;
using Orleans.Journaling;

namespace CasPaxos.Orleans.Chaos;

/// <summary>
/// Two writers for each grain number their events, and send each once. An event without an answer may be stored or
/// not. None may be there twice, and the acknowledged ones of a writer must all be there, in order.
/// </summary>
internal abstract class NumberedEvents<TGrain>
    where TGrain : INumbersGrain
{
    private const int Grains = 6;
    private const int Writers = 2 * Grains;

    private ConcurrentQueue<long> _acknowledged = [];
    private long[] _backedUp = [];
    private long _sent;

    public abstract string Name { get; }

    public abstract void Configure(ISiloBuilder silo);

    public virtual async Task<string> AnswerAsync(IServiceProvider services, string request)
    {
        var number = Parse(request[request.IndexOf(' ', StringComparison.Ordinal)..]);
        var grain = services.GetRequiredService<IGrainFactory>().GetGrain<TGrain>(number % Grains);
        if (request.StartsWith("add", StringComparison.Ordinal))
        {
            await grain.AddAsync(number);
            return "";
        }

        return string.Join(' ', await grain.ReadAndLeaveAsync());
    }

    public void Observe(string text) => throw new InvalidOperationException($"{Name} needs no witness: {text}");

    public Task RunAsync(Silos silos, CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
        {
            for (; !stop.IsCancellationRequested; await Task.Delay(50, CancellationToken.None))
            {
                var number = (Interlocked.Increment(ref _sent) * Writers) + writer;
                if (await silos.AskAsync($"add {number}") is not null)
                {
                    _acknowledged.Enqueue(number);
                }
            }
        }));

    public void OnBackup() => _backedUp = [.. _acknowledged];

    public void OnRestored() => _acknowledged = new(_backedUp);

    public async Task<string> CheckAsync(Silos silos)
    {
        var stored = new List<long>();
        for (var grain = 0; grain < Grains; grain++)
        {
            await silos.InsistAsync($"read {grain}"); // So that a new activation answers.
            var numbers = await silos.InsistAsync($"read {grain}");
            stored.AddRange(numbers.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Parse));
        }

        var twice = stored.CountBy(number => number).Where(one => one.Value > 1).Select(one => one.Key).ToList();
        Expect.That(twice.Count == 0, $"{Name}: applied twice: {string.Join(' ', twice.Take(20))}");
        var acknowledged = _acknowledged.ToHashSet();
        var lost = acknowledged.Except(stored).ToList();
        Expect.That(lost.Count == 0, $"{Name}: lost: {string.Join(' ', lost.Take(20))}");
        Expect.That(acknowledged.Count > 0, $"{Name}: nothing was acknowledged.");
        foreach (var writer in stored.Where(acknowledged.Contains).GroupBy(number => number % Writers))
        {
            Expect.That(writer.SequenceEqual(writer.Order()), $"{Name}: writer {writer.Key} was reordered.");
        }

        return $"{acknowledged.Count:N0} acknowledged events are stored once and in order, and " +
            $"{stored.Count - acknowledged.Count:N0} others once.";
    }

    private static long Parse(string number) => long.Parse(number, CultureInfo.InvariantCulture);
}

internal sealed class JournalWorkload : NumberedEvents<IJournaledNumbersGrain>, IWorkload
{
    public override string Name => "journals";

    public override void Configure(ISiloBuilder silo) => silo.AddCasPaxosLogConsistencyProviderAsDefault();
}

internal sealed class CollectionWorkload : NumberedEvents<IDurableNumbersGrain>, IWorkload
{
    public override string Name => "collections";

    public override void Configure(ISiloBuilder silo) =>
        silo.AddCasPaxosJournalStorage(static journals => journals.CompactionBytes = 2048);
}

public interface INumbersGrain : IGrainWithIntegerKey
{
    Task AddAsync(long number);

    Task<long[]> ReadAndLeaveAsync();
}

public interface IJournaledNumbersGrain : INumbersGrain;

public interface IDurableNumbersGrain : INumbersGrain;

[GenerateSerializer]
public sealed record NumberAdded([property: Id(0)] long Number);

[GenerateSerializer]
public sealed class AddedNumbers
{
    [Id(0)]
    public List<long> All { get; } = [];

    public void Apply(NumberAdded added) => All.Add(added.Number);
}

public sealed class JournaledNumbersGrain : JournaledGrain<AddedNumbers, NumberAdded>, IJournaledNumbersGrain
{
    public Task AddAsync(long number)
    {
        RaiseEvent(new NumberAdded(number));
        return ConfirmEvents();
    }

    public async Task<long[]> ReadAndLeaveAsync()
    {
        DeactivateOnIdle();
        var events = await RetrieveConfirmedEvents(0, Version);
        return events.Select(added => added.Number).SequenceEqual(State.All)
            ? [.. State.All]
            : throw new InvalidDataException("The state from the snapshot is not the result of the events.");
    }
}

public sealed class DurableNumbersGrain([FromKeyedServices("numbers")] IDurableList<long> numbers)
    : DurableGrain, IDurableNumbersGrain
{
    public async Task AddAsync(long number)
    {
        numbers.Add(number);
        await WriteStateAsync();
    }

    public Task<long[]> ReadAndLeaveAsync()
    {
        DeactivateOnIdle();
        return Task.FromResult<long[]>([.. numbers]);
    }
}
