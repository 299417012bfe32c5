using CasPaxos.Testing.Acceptors;

namespace CasPaxos.Postgres.Tests;

/// <summary>The tests that every kind of store must pass, with a PostgreSQL database.</summary>
[Collection(SharedServer.Name)]
public sealed class PostgresSuiteTests(SharedServer shared) : AcceptorSuite, IAsyncLifetime
{
    private readonly List<IAsyncDisposable> _opened = [];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (var opened in _opened)
        {
            await opened.DisposeAsync();
        }
    }

    protected override async Task<StoreUnderTest> NewAsync()
    {
        var left = await shared.NewAcceptorAsync();
        _opened.Add(left);
        var right = await PostgresCluster.OpenAsync([left.ConnectionString], TestAcceptor.Patient);
        _opened.Add(right);
        return new StoreUnderTest(left, right.Acceptors[0], left.Configuration);
    }
}
