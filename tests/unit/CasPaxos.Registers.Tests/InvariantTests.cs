using System.Reflection;
using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Proposers;
using CasPaxos.Registers.Proposers;
using static CasPaxos.Registers.Tests.RegisterClientTests;

namespace CasPaxos.Registers.Tests;

/// <summary>What callers get if an assertion fails. The tests damage the memory of a state machine in flight.</summary>
public sealed class InvariantTests
{
    private const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;
    private const string Admitted = "a proposer is admitted exactly while its attempt is in flight";

    private static readonly RegisterKey Key = new("a register");
    private static readonly RegisterClientOptions Patient = new()
    {
        Timeout = TimeSpan.FromMinutes(1),
        Proposer = new() { PhaseTimeout = TimeSpan.FromSeconds(30) },
    };

    private readonly Cluster _cluster = new();

    [Fact]
    public async Task A_write_of_a_broken_proposer_is_unknown_and_its_retry_is_not_applied_twice()
    {
        var client = _cluster.Client(Patient);
        await client.PutAsync(Key, Bytes("first"));
        await _cluster.CalledAsync(2 * 3);
        var write = RegisterClient.NewOperation(new Change.Put(Bytes("second")));

        var outcome = await BreakDuringAsync(client, write, calls: 3 * 3);
        await Wait.UntilAsync(async () => Text(await _cluster.Client().GetAsync(Key)) == "second");
        var unknown = Assert.IsType<Outcome.Unknown>(outcome);
        var retried = await client.ExecuteAsync(Key, write.Retry(unknown.RetryPosition), timeout: null);

        var exception = Assert.IsType<RegisterOutcomeUnknownException>(client.ToException(Key, unknown));
        Assert.Contains(Admitted, exception.Message, StringComparison.Ordinal);
        Assert.True(retried is Outcome.Applied { Recovered: true, ETag.Version: 2 }, $"{retried}");
    }

    [Fact]
    public async Task A_read_of_a_broken_proposer_is_unavailable_and_leaves_no_permit_behind()
    {
        var client = _cluster.Client(Patient);

        var outcome = await BreakDuringAsync(client, RegisterClient.NewOperation(new Change.Read()), calls: 3);

        Assert.Contains(Admitted, Assert.IsType<Outcome.Unavailable>(outcome).Reason, StringComparison.Ordinal);
        Assert.Equal((0, 0, 0), client.Configurations.Stripes[0].Admission.Load);
        Assert.IsType<Outcome.Applied>(await client.GetAsync(Key));
    }

    [Fact]
    public async Task A_broken_eraser_fails_its_caller_and_the_lanes_serve_on()
    {
        var client = _cluster.Client(Patient);
        var created = Assert.IsType<Outcome.Applied>(await client.PutAsync(Key, Bytes("first")));
        await client.DeleteAsync(Key, created.ETag);
        var counter = client.Microseconds() + 60_000_000; // No acceptor refuses it.
        var eraser = new Eraser(Key, new ProposerId(Guid.NewGuid()), counter, client.Configuration, Patient.Proposer);
        using var host = new TaskHost(Key, eraser, client.StripeOf(Key), client.Time);
        var releases = Array.ConvertAll(_cluster.Acceptors, static acceptor => acceptor.Hold());

        var erasure = host.RunAsync();
        typeof(RegisterTask).GetProperty("Ballot", Private)!.SetValue(eraser, new Ballot(1, default));
        Array.ForEach(releases, static release => release());

        var failure = await Assert.ThrowsAsync<InvariantException>(() => erasure.WaitAsync(Patient.Timeout));
        Assert.Contains("one accept for each prepare", failure.Message, StringComparison.Ordinal);
        Assert.IsType<Outcome.Applied>(await client.PutAsync(Key, Bytes("second")));
    }

    /// <summary>Makes the proposer forget its admission, when the acceptors have got so many requests in all.</summary>
    private async Task<Outcome> BreakDuringAsync(RegisterClient client, Operation operation, int calls)
    {
        var releases = Array.ConvertAll(_cluster.Acceptors, static acceptor => acceptor.Hold());
        var call = client.ExecuteAsync(Key, operation, timeout: null);
        await _cluster.CalledAsync(calls);
        var proposer = typeof(ProposerHost).GetField("_proposer", Private)!.GetValue(client.Hosts.Find(Key));
        typeof(Proposer).GetField("_admissionState", Private)!.SetValue(proposer, AdmissionState.None);
        Array.ForEach(releases, static release => release());
        return await call;
    }
}
