using CasPaxos.Registers;
using CasPaxos.Registers.Proposers;
using static CasPaxos.Orleans.GrainStorage.Tests.Storages;

namespace CasPaxos.Orleans.GrainStorage.Tests;

/// <summary>Orleans formats the exception of a failed activation several times, so a refusal must be cheap.</summary>
public sealed class OverloadTests
{
    [Theory]
    [InlineData(Deadline.Overload, false)]
    [InlineData("No quorum answered within 5 s.", true)]
    public async Task Only_the_refusal_of_an_overload_has_no_stack_trace(string reason, bool hasTrace)
    {
        var storage = Make(new RefusingClient(reason));

        var failure = await Assert.ThrowsAsync<GrainStateUnavailableException>(() => storage.ActivateAsync(NewGrain()));

        Assert.Contains(reason, failure.ToString(), StringComparison.Ordinal);
        Assert.Equal(hasTrace, failure.ToString().Contains("ReadStateAsync", StringComparison.Ordinal));
    }

    private sealed class RefusingClient(string reason) : DelegatingRegisterClient(new MemoryCluster().Client())
    {
        public override Task<Outcome> ExecuteAsync(
            RegisterKey key, Operation operation, TimeSpan? timeout, CancellationToken cancellationToken = default) =>
            Task.FromResult<Outcome>(new Outcome.Unavailable(reason));
    }
}
