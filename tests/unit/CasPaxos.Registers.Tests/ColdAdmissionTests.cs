using System.Collections.Concurrent;
using CasPaxos.Acceptors;
using CasPaxos.Proposers;
using CasPaxos.Registers.Acceptors;
using Microsoft.Extensions.Time.Testing;

namespace CasPaxos.Registers.Tests;

/// <summary>On cold disks, a long line of cold registers starves no other (rule 24).</summary>
public sealed class ColdAdmissionTests
{
    [Theory]
    [InlineData(true, 1000, 1, 199)]
    [InlineData(true, 300, 1, 199)]
    [InlineData(false, 1000, 200, 300)]
    public async Task A_register_in_use_passes_the_line_only_on_cold_disks(
        bool isCold, int milliseconds, int first, int last)
    {
        var (cluster, time, active) = (new Cluster(), new FakeTimeProvider(), new RegisterKey("active"));
        var (disk, asked) = (Task.CompletedTask, new ConcurrentQueue<RegisterKey>());
        var options = new RegisterClientOptions
        {
            Timeout = RegisterClientOptions.TimeoutMax,
            Proposer = new ProposerSettings { PhaseTimeout = TimeSpan.FromMinutes(1) },
        };
        IAcceptor[] stores = [.. cluster.Acceptors.Select(one => new SlowStore(one, isCold, asked, () => disk))];
        var client = new RegisterClient(cluster.Configuration, stores, options: options, time: time);
        await PutSlowlyAsync(active);
        foreach (var number in Enumerable.Range(0, 100))
        {
            await PutSlowlyAsync(new RegisterKey($"earlier/{number}"));
        }

        var before = asked.Count;
        await PutSlowlyAsync([.. Enumerable.Range(0, 300).Select(i => new RegisterKey($"cold/{i}")), active]);

        var ahead = asked.Skip(before).TakeWhile(key => key != active).Distinct();
        Assert.InRange(ahead.Count(static key => key.Text.StartsWith("cold/", StringComparison.Ordinal)), first, last);

        async Task PutSlowlyAsync(params RegisterKey[] keys)
        {
            var end = new TaskCompletionSource();
            disk = end.Task;
            var puts = Array.ConvertAll(keys, key => client.PutAsync(key, new byte[1]));
            time.Advance(TimeSpan.FromMilliseconds(milliseconds));
            end.SetResult();
            Assert.All(await Task.WhenAll(puts), static outcome => Assert.IsType<Outcome.Applied>(outcome));
        }
    }

    private sealed class SlowStore(IAcceptor inner, bool isCold, ConcurrentQueue<RegisterKey> asked, Func<Task> wait)
        : IAcceptor, IDiskAcceptor
    {
        public bool IsCold => isCold;

        public TimeSpan ScanDebt => TimeSpan.Zero;

        public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
        {
            batch.ToList().ForEach(call => asked.Enqueue(call.Key));
            await wait();
            return await inner.AskAsync(batch, cancellationToken);
        }

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            inner.ScanAsync(request, cancellationToken);
    }
}
