using CasPaxos.Testing.Acceptors;

namespace CasPaxos.Sqlite.Tests;

/// <summary>The tests that every kind of store must pass, with the embedded store.</summary>
public sealed class SqliteSuiteTests : AcceptorSuite, IAsyncLifetime
{
    private readonly List<IAsyncDisposable> _opened = [];

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        foreach (var opened in Enumerable.Reverse(_opened))
        {
            await opened.DisposeAsync();
        }
    }

    protected override Task<StoreUnderTest> NewAsync() => NewAsync(writesPromises: false);

    protected override Task<StoreUnderTest> NewWithPromisesInRowsAsync() => NewAsync(writesPromises: true);

    private async Task<StoreUnderTest> NewAsync(bool writesPromises)
    {
        var stores = await TestStores.CreateAsync(configure: usual => usual with { WritesPromises = writesPromises });
        var other = stores.Another();
        _opened.AddRange([stores, other]);
        return new StoreUnderTest(stores.Acceptor, other, stores.Configuration);
    }
}
