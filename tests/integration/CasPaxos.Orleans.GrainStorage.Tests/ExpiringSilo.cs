using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Storage;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Registers;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>A lone silo with expiry on registers in memory. The test runs its steps, and sets its clocks.</summary>
internal sealed class ExpiringSilo : DelegatingRegisterClient, IRegisterClient, IExpirySilo
{
    /// <summary>A step is 2 s, and a stamp is renewed after 10 s.</summary>
    public static readonly TimeSpan Age = TimeSpan.FromSeconds(100);

    private readonly ManualTime _time = new();
    private ExpiryRecords? _records;

    public ExpiringSilo(AgeRule[] rules, ExemptStates? exempt = null, string storage = "test")
        : base(new MemoryCluster().Client())
    {
        var settings = new ExpirySettings(Storages.ServiceName, storage, "grains", IsMoving: false, rules);
        var keeper = new ExpiryKeeper(settings, UpdateAsync, this, this, _time);
        Expiry = new(keeper, this, new(this, static () => null), exempt ?? ExemptStates.None)
        {
            TeamOf = static key => key.Text.Contains("/far", StringComparison.Ordinal) ? 1 : 0,
        };
        Storage = Storages.Make(this, expiry: Expiry);
    }

    public StateExpiry Expiry { get; }

    public IGrainStorage Storage { get; }

    public HashSet<GrainId> Active { get; } = [];

    /// <summary>The grain types of all silos.</summary>
    public HashSet<string> Types { get; } = ["test"];

    /// <summary>Listings fail, unless they may leave out a team.</summary>
    public bool HasSilentTeam { get; set; }

    /// <summary>Replaces the sending of each operation. Its last argument sends the operation.</summary>
    public Func<RegisterKey, Operation, Func<Task<Outcome>>, Task<Outcome>>? Send { get; set; }

    /// <summary>Is called before each page.</summary>
    public Action? Listing { get; set; }

    /// <summary>The clock by which a sweep rests.</summary>
    public new TimeProvider Time { get; set; } = TimeProvider.System;

    public bool HasColdStores { get; set; }

    /// <summary>How many registers all pages have had.</summary>
    public int Listed { get; set; }

    public string Self => "silo";

    public static RegisterKey KeyOf(GrainId grain, string state = "state") =>
        GrainStateKey.Of("grains", Storages.ServiceName, grain, state).Register;

    public IReadOnlySet<string> ListLive() => new HashSet<string> { Self };

    public IReadOnlySet<GrainId> ListActive() => Active;

    public bool HasType(string type) => type == "test";

    public IEnumerable<string> ListTypes() => Types;

    public bool IsCold(IRegisterClient registers) => HasColdStores;

    public override Task<Outcome> ExecuteAsync(
        RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default)
    {
        return Send is { } send ? send(key, operation, SendAsync) : SendAsync();

        Task<Outcome> SendAsync() => Inner.ExecuteAsync(key, operation, timeout, cancellationToken);
    }

    public override async Task<RegisterPage> ListAsync(ListQuery query, CancellationToken cancellationToken = default)
    {
        Listing?.Invoke();
        var page = HasSilentTeam && query.OnSilentTeam is null
            ? throw new RegisterUnavailableException(new RegisterKey("any"), new("Team 1 has no quorum."))
            : await Inner.ListAsync(query, cancellationToken);
        Listed += page.Registers.Count;
        return page;
    }

    /// <summary>Lets one step pass, looks at the clock, and returns its reading.</summary>
    public async Task<long> StepAsync()
    {
        _time.Passed += TimeSpan.FromMilliseconds(Expiry.Keeper.Settings.Step);
        await Expiry.Keeper.LookAsync(default);
        return Expiry.Keeper.Last!.Now;
    }

    /// <summary>Sets the clock, in milliseconds. The next sweep may begin at once.</summary>
    public Task SetClockAsync(long now) =>
        Expiry.Keeper.ChangeAsync(record => record with { Now = now, NextSweep = 0 }, default);

    public async Task<StoredValue> FindAsync(RegisterKey key) =>
        LargeValues.Open(key, ((Outcome.Applied)await Inner.GetAsync(key)).Current);

    private Task UpdateAsync(Func<ExpiryRecords?, ExpiryRecords?> change, CancellationToken cancellationToken)
    {
        _records = change(_records) ?? _records;
        return Task.CompletedTask;
    }

    private sealed class ManualTime : TimeProvider
    {
        public TimeSpan Passed { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Passed.Ticks;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch + Passed;
    }
}
