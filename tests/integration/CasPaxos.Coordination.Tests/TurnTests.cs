using CasPaxos.Coordination.Watches;
using CasPaxos.Locks;
using CasPaxos.Orleans;
using CasPaxos.Registers;

namespace CasPaxos.Coordination.Tests;

/// <summary>A hand-over wakes only the client that gets the lock.</summary>
[Collection(nameof(Silos))]
public sealed class TurnTests(Silos silos)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly string _name = $"{Guid.NewGuid():N}";

    [Fact]
    public async Task A_silo_does_not_report_the_changes_of_a_queue_before_the_turn_or_the_end_of_the_wait()
    {
        var (registers, key) = (silos.Get<IRegisterClient>(0), CoordinationKeys.OfLock(_name));
        var turns = Assert.IsAssignableFrom<ITurnSource>(silos.Get<Coordinator>(-1).Hub.Source);
        Guid[] ids = [Guid.NewGuid(), Guid.NewGuid(), Guid.NewGuid()];
        var session = (await silos.Get<Coordinator>(0).AcquireAsync($"{_name} session")).SessionId;
        var joined = new List<Snapshot>();
        foreach (var id in ids)
        {
            var outcome = await registers.ExecuteAsync(key, LockQueue.Join(new(id, session, "o", 1), waits: true));
            joined.Add(Assert.IsType<Outcome.Applied>(outcome).Current);
        }

        // The state after the position exists at once, but the entry waits in it. Load can only lengthen the wait.
        var began = TimeProvider.System.GetTimestamp();
        await turns.WaitForTurnAsync(key, joined[1].ETag, ids[1], Patience, default);
        Assert.True(TimeProvider.System.GetElapsedTime(began) >= TimeSpan.FromMilliseconds(200));

        await registers.ExecuteAsync(key, LockQueue.Leave([ids[0]]));
        await Testing.Eventually.HoldsAsync(async () =>
            await turns.WaitForTurnAsync(key, joined[2].ETag, ids[1], Patience, default) is { } granted
            && LockQueue.Read(granted.State)[0].Id == ids[1]);
    }

    [Fact]
    public async Task Many_clients_take_turns_with_rising_tokens()
    {
        var clients = Enumerable.Range(0, 5).Select(_ => new Coordinator(
            new GrainRegisterClient(silos.Get<IGrainFactory>(-1), new() { Timeout = Patience }),
            new() { SessionDuration = TimeSpan.FromHours(1) })).ToList();
        var tokens = new List<long>();

        await Task.WhenAll(Enumerable.Range(0, 25).Select(async i =>
        {
            await using var handle = await clients[i % clients.Count].AcquireAsync(_name);
            tokens.Add(handle.Token.Number);
        })).WaitAsync(3 * Patience);

        Assert.Equal(25, tokens.Count);
        Assert.Equal(tokens.Distinct().Order(), tokens);
        await Task.WhenAll(clients.Select(static client => client.DisposeAsync().AsTask()));
    }
}
