using CasPaxos.Acceptors;
using CasPaxos.Registers.Acceptors;

namespace CasPaxos.Silo.Tests;

/// <summary>The answers to a PUT of a register that nobody else writes.</summary>
[Trait("Category", "Slow")]
public sealed class HttpFreshKeyTests
{
    private const int Puts = 200;

    // If the answers of acceptors are lost, the silo tries again, and finds its own change in the register.
    [Fact]
    public async Task A_put_of_a_fresh_key_says_that_it_made_the_register_though_answers_of_acceptors_are_lost()
    {
        var api = new ApiInMemory(new Forgetful(seed: 1), new Forgetful(seed: 2), new Forgetful(seed: 3));

        var answers = await Task.WhenAll(Enumerable.Range(0, Puts).Select(i => api.SendAsync($"PUT fresh/{i}", "x")));

        // Some answers may be 503 or 504, because such a cluster is not always able to answer in time.
        Assert.DoesNotContain(204, answers.Select(answer => answer.Status));
        Assert.Contains(answers, answer => answer.Status == 201 && answer.Headers.ContainsKey("Operation-Recovered"));
    }

    /// <summary>Processes all requests, but loses one answer in five.</summary>
    private sealed class Forgetful(int seed) : IAcceptor
    {
        private readonly MemoryAcceptor _inner = new();
        private readonly Random _random = new(seed);

        public async Task<IReadOnlyList<AcceptorReply>> AskAsync(
            IReadOnlyList<AcceptorCall> batch, CancellationToken cancellationToken)
        {
            var replies = await _inner.AskAsync(batch, cancellationToken);
            lock (_random)
            {
                if (_random.Next(5) == 0)
                {
                    throw new AcceptorUnavailableException("The answer was lost.", mayHaveTakenEffect: true);
                }
            }

            return replies;
        }

        public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken cancellationToken) =>
            _inner.ScanAsync(request, cancellationToken);

        public Task<Configuration?> ConfigureAsync(Configuration configuration, CancellationToken cancellationToken) =>
            _inner.ConfigureAsync(configuration, cancellationToken);
    }
}
