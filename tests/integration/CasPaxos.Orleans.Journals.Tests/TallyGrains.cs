#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using CasPaxos.Orleans.Testing;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Concurrency;
using Orleans.EventSourcing;
using Orleans.Journaling;
using Orleans.Providers;

namespace CasPaxos.Orleans.Journals.Tests;

public interface ITallyGrain : IGrainWithStringKey
{
    Task AddAsync(params int[] numbers);

    Task AddLargeAsync(int number, int bytes);

    Task<bool> TryAddAsync(params int[] numbers);

    Task AddUnserializableAsync(int before);

    Task RaiseAsync(Counted counted);

    Task<Seen> LookAsync(bool refresh = false);

    Task<List<int>> RetrieveAsync(int from, int to);

    Task ClearAsync();

    /// <summary>Begins a clear, and does not wait for it.</summary>
    Task BeginClearAsync();

    /// <summary>Cancels the clear, and raises an event.</summary>
    Task GiveUpAsync(int number);

    /// <summary>Returns how often the provider has reported an issue, and how often its end.</summary>
    [AlwaysInterleave]
    Task<(int Issues, int Resolved)> IssuesAsync();

    Task LeaveAsync();
}

/// <summary>What an activation shows. <c>Applied</c> counts the transitions that it has run.</summary>
[GenerateSerializer]
public sealed record Seen(
    Guid Activation, int Version, List<int> Numbers, List<int> Tentative, long Bytes, int Applied);

[GenerateSerializer]
public class Counted
{
    [Id(0)]
    public int Number { get; set; }

    [Id(1)]
    public string Padding { get; set; } = "";
}

[GenerateSerializer]
public sealed class Unserializable : Counted
{
    [Id(0)]
    public Dictionary<(int, int), int> ByPair { get; set; } = new() { [(1, 2)] = 3 };
}

/// <summary>Orleans' serializer keeps its number, and JSON does not.</summary>
[GenerateSerializer]
public sealed class Secretive : Counted
{
    [Id(0), Newtonsoft.Json.JsonIgnore]
    internal int Secret { get; set; }
}

/// <summary>Orleans' JSON would turn its 0 into a 7, and could not read its list.</summary>
[GenerateSerializer]
public sealed class Preset : Counted
{
    public Preset() => Number = 7;

    [Id(0)]
    public IReadOnlyList<int> Items { get; private set; } = [1];
}

/// <summary>JSON does not keep its id, which differs in each instance.</summary>
[GenerateSerializer]
public sealed class Stamped : Counted
{
    [Id(0)]
    internal Guid Instance { get; } = Guid.NewGuid();
}

[GenerateSerializer]
public class Tally
{
    [Id(0)]
    public List<int> Numbers { get; set; } = [];

    [Id(1)]
    public string Text { get; set; } = "";

    public virtual long Measure() => Text.Length;

    public virtual void Apply(Counted counted)
    {
        Numbers.Add(counted.Number);
        Text += counted.Padding;
    }
}

/// <summary>Right with the built-in LogStorage provider, which never serializes it.</summary>
#pragma warning disable ORLEANS0004 // The field without an id is the point.
[GenerateSerializer]
#pragma warning restore ORLEANS0004
public sealed class ForgetfulTally : Tally
{
    private long _hidden;

    [Id(0)]
    public int Kept { get; set; }

    public override long Measure() => _hidden;

    public override void Apply(Counted counted)
    {
        base.Apply(counted);
        _hidden += counted.Number;
    }
}

[LogConsistencyProvider(ProviderName = nameof(JournalSilos.Providers))]
public abstract class TallyGrain<TState> : JournaledGrain<TState, Counted>, ITallyGrain
    where TState : Tally, new()
{
    private readonly Guid _activation = Guid.NewGuid();
    private int _applied;
    private (Task Work, Action Cancel) _clear;
    private (int Issues, int Resolved) _reported;

    public Task AddAsync(params int[] numbers)
    {
        RaiseEvents(numbers.Select(number => new Counted { Number = number }));
        return ConfirmEvents();
    }

    public Task AddLargeAsync(int number, int bytes)
    {
        RaiseEvent(new Counted { Number = number, Padding = new('x', bytes) });
        return ConfirmEvents();
    }

    public Task<bool> TryAddAsync(params int[] numbers) =>
        RaiseConditionalEvents(numbers.Select(number => new Counted { Number = number }));

    public Task AddUnserializableAsync(int before)
    {
        RaiseEvents([new Counted { Number = before }, new Unserializable()]);
        return ConfirmEvents();
    }

    public Task RaiseAsync(Counted counted) => RaiseConditionalEvent(counted);

    public async Task<Seen> LookAsync(bool refresh = false)
    {
        await (refresh ? RefreshNow() : Task.CompletedTask);
        return new(_activation, Version, [.. State.Numbers], [.. TentativeState.Numbers], State.Measure(), _applied);
    }

    public async Task<List<int>> RetrieveAsync(int from, int to) =>
        [.. (await RetrieveConfirmedEvents(from, to)).Select(counted => counted.Number)];

    public Task ClearAsync() => ClearLogAsync();

    public Task BeginClearAsync()
    {
        var patience = new CancellationTokenSource();
        _clear = (ClearLogAsync(patience.Token), patience.Cancel);
        return Task.CompletedTask;
    }

    public async Task GiveUpAsync(int number)
    {
        _clear.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _clear.Work);
        RaiseEvent(new Counted { Number = number });
    }

    public Task<(int Issues, int Resolved)> IssuesAsync() => Task.FromResult(_reported);

    public Task LeaveAsync()
    {
        DeactivateOnIdle();
        return Task.CompletedTask;
    }

    protected override void TransitionState(TState state, Counted @event)
    {
        _applied++;
        state.Apply(@event);
    }

    protected override void OnConnectionIssue(ConnectionIssue issue) => _reported.Issues++;

    protected override void OnConnectionIssueResolved(ConnectionIssue issue) => _reported.Resolved++;
}

public sealed class JsonTallyGrain : TallyGrain<Tally>;

[StorageProvider(ProviderName = "binary")]
public sealed class BinaryTallyGrain : TallyGrain<Tally>;

[StorageProvider(ProviderName = "lenient")]
public sealed class LenientTallyGrain : TallyGrain<Tally>;

public sealed class ForgetfulTallyGrain : TallyGrain<ForgetfulTally>;

[LogConsistencyProvider(ProviderName = "Default")]
public sealed class DefaultTallyGrain : TallyGrain<Tally>;

public interface IShelfGrain : IGrainWithStringKey
{
    Task PutAsync(string name, string value);

    Task<Dictionary<string, string>> AllAsync();
}

public sealed class ShelfGrain([FromKeyedServices("shelf")] IDurableDictionary<string, string> shelf)
    : DurableGrain, IShelfGrain
{
    public async Task PutAsync(string name, string value)
    {
        shelf[name] = value;
        await WriteStateAsync();
    }

    public Task<Dictionary<string, string>> AllAsync() => Task.FromResult(shelf.ToDictionary());
}

internal static class Tallies
{
    public static IGrainFactory Grains(this IHost silo) => silo.Services.GetRequiredService<IGrainFactory>();

    public static ITallyGrain Tally(this TestSilo silo, string key, string kind = "Json") =>
        silo.Client.GetGrain<ITallyGrain>(key, $"{typeof(Tallies).Namespace}.{kind}TallyGrain");

    /// <summary>Returns what a new activation shows.</summary>
    public static async Task<Seen> ReactivateAsync(this ITallyGrain grain)
    {
        var before = await grain.LookAsync();
        await grain.LeaveAsync();
        return await Eventually.ReachedAsync(() => grain.LookAsync(), seen => seen.Activation != before.Activation);
    }

    public static int[] Range(int first, int count) => [.. Enumerable.Range(first, count)];
}
