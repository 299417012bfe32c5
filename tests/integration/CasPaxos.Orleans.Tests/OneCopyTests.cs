using System.Collections.Concurrent;
using System.Diagnostics;
using CasPaxos.Acceptors;
using CasPaxos.Changes;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Tests;

/// <summary>A silo with an acceptor gets large values from that one alone (rule 13).</summary>
public sealed class OneCopyTests(ServiceCluster service) : IClassFixture<ServiceCluster>
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Other_silos_answer_a_read_with_summaries(bool isSealed)
    {
        Skip.For(PostgresBinaries.SkipReason);
        var registers = service.OneSilo.GetRequiredService<IRegisterClient>();
        var (key, value) = (new RegisterKey($"one-copy/{isSealed}"), new byte[100_000]);
        new Random(1).NextBytes(value);
        Assert.IsType<Outcome.Applied>(await ExecuteAsync(new Change.Put(value)));

        using var test = new Activity("test").Start();
        var replies = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source == Telemetry.Source,
            Sample = (ref options) =>
                options.TraceId == test.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = replies.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);

        await Eventually.HoldsAsync(async () =>
        {
            var read = await ExecuteAsync(isSealed ? new Change.SealedRead() : new Change.Read());
            Assert.Equal(value, Assert.IsType<Outcome.Applied>(read).Current.Payload.ToArray());
            return replies.Where(span => Equals(span.GetTagItem("reply"), nameof(AcceptorReply.Summary)))
                .DistinctBy(span => span.GetTagItem("slot")).Count() >= 2;
        });

        Task<Outcome> ExecuteAsync(Change change) =>
            registers.ExecuteAsync(key, RegisterClient.NewOperation(change), TimeSpan.FromMinutes(2));
    }
}
