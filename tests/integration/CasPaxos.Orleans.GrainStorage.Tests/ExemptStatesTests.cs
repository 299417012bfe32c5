using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Storage.Expiring;
using CasPaxos.Registers.Roots;
using CasPaxos.Testing;
using Orleans.Concurrency;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;
using Orleans.Transactions;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Only Orleans' own records are exempt from expiry, and a warning names each one that may surprise.</summary>
public sealed class ExemptStatesTests : IDisposable
{
    private static readonly AgeRule All = new(null, null, ExpiringSilo.Age);
    private static readonly AgeRule OfType = new("test", null, ExpiringSilo.Age);

    private readonly GrainId _grain = Storages.NewGrain();
    private readonly RecordingLogger _log = new();

    public void Dispose() => _log.Dispose();

    [Theory]
    [InlineData(null)]
    [InlineData("test")]
    public async Task A_state_that_holds_a_grain_id_is_deleted_like_any_other(string? type)
    {
        var silo = Silo(All with { Type = type });
        await silo.Storage.WriteStateAsync("owner", _grain, new GrainState<GrainId>(_grain));
        await silo.StepAsync();
        await silo.Expiry.Sweep.RunAsync(default);
        await silo.SetClockAsync(500_000);

        await silo.Expiry.Sweep.RunAsync(default);

        Assert.False((await silo.FindAsync(ExpiringSilo.KeyOf(_grain, "owner"))).Exists);
        Assert.Empty(_log.Ids);
    }

    [Fact]
    public void Ids_references_and_handles_expire_even_if_the_class_does_not_declare_them()
    {
        var silo = Silo(OfType);

        Assert.All(
            [
                Expires<GrainId>(silo), Expires<GrainId[]>(silo), Expires<StreamId>(silo), Expires<SiloAddress>(silo),
                Expires<GrainReference>(silo), Expires<IGrainWithStringKey>(silo), Expires<Immutable<string>>(silo),
                Expires<StreamSequenceToken>(silo), Expires<StreamSubscriptionHandle<int>>(silo),
                Expires<TransactionalStatus>(silo), Expires<SiloStatus>(silo),
            ],
            Assert.True);
        Assert.Empty(_log.Ids);
    }

    [Fact]
    public void Another_class_of_Orleans_expires_only_if_it_is_declared_or_named()
    {
        var silo = Silo(All, new("test", "named", ExpiringSilo.Age));

        Assert.True(Expires<EventSequenceTokenV2>(silo, "position"));
        Assert.True(Expires<EventSequenceTokenV2>(silo, "named"));
        Assert.False(Expires<EventSequenceTokenV2>(silo, "made"));
        Assert.False(Expires<EventSequenceTokenV2>(silo, "made"));
        Assert.Matches("'made' of 'test' .* EventSequenceTokenV2.* StateName", Assert.Single(_log.Messages));
    }

    [Theory]
    [InlineData(null, "made", 0)]
    [InlineData(null, "position", 1)]
    [InlineData("test", "made", 1)]
    public void A_transactional_record_stays_under_any_name(string? type, string state, int warnings)
    {
        Assert.False(Expires<TransactionalStateRecord<TestState>>(Silo(All with { Type = type }), state));
        Assert.Equal(warnings, _log.Ids.Count(static id => id == 4026));
    }

    [Theory]
    [InlineData(null, "'twin'")]
    [InlineData("test", "'balance' 'twin'")]
    public void The_start_names_the_declared_states_that_a_rule_seems_to_cover(string? type, string named)
    {
        var silo = Silo(All with { Type = type });

        silo.Expiry.WarnOfExempt();

        Assert.Equal(named, string.Join(' ', _log.Messages.Select(static text => text.Split(' ')[2]).Order()));
        Assert.False(Expires<TestState>(silo, "balance") || Expires<TestState>(silo, "twin"));
    }

    [Fact]
    public async Task A_state_without_room_for_its_mark_gets_a_warning()
    {
        var expiry = Silo(All).Expiry;
        await expiry.PrepareAsync(default);

        var mark = expiry.Mark(_grain, "large", All, LargeValues.InlineBytes - 1);

        Assert.False(mark.IsSet);
        Assert.Matches("'large' .* no room", Assert.Single(_log.Messages));
    }

    private ExpiringSilo Silo(params AgeRule[] rules) =>
        new(rules, ExemptStates.Of([("test", typeof(Declaring<>))], _log), storage: "Default");

    private bool Expires<T>(ExpiringSilo silo, string state = "made") =>
        silo.Expiry.ForCall<T>(_grain.Type, state) != silo.Expiry.ForCall<TestState>(_grain.Type, "balance");

    private sealed record Declaring<T>(
        [PersistentState("position")] IPersistentState<EventSequenceTokenV2> Position,
        [PersistentState("twin")] IPersistentState<T> Twin,
        [TransactionalState("twin", "another")] ITransactionalState<T> Other,
        [TransactionalState("balance")] ITransactionalState<T> Balance)
        where T : class, new();
}
