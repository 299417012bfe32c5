using CasPaxos.Testing;

namespace CasPaxos.Migration.Tests;

/// <summary>The tests share one server, so none may keep its connections.</summary>
[Collection(SampleServer.Name)]
public sealed class SampleSiloTests(SampleServer samples)
{
    [Fact]
    public async Task A_silo_on_grain_storage_leaves_no_connection_to_the_shared_server()
    {
        var sample = await samples.LoadAsync(Sample.First, "storage");
        await using (var silo = await SampleSilo.StartAsync(sample))
        {
            await silo.HasRegistersAsync();
            Assert.NotEqual(0, await CountAsync());
        }

        await Eventually.ReachedAsync(CountAsync, count => count == 0);

        async Task<long> CountAsync() => (long)(await samples.Server.ExecuteAsync(
            $"SELECT count(*) FROM pg_stat_activity WHERE starts_with(datname, '{sample.Prefix}')"))!;
    }
}
