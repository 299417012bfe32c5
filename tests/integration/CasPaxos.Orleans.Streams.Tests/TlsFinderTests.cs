using Microsoft.Extensions.DependencyInjection;
using Orleans.Connections.Security;

namespace CasPaxos.Orleans.Streams.Tests;

public sealed class TlsFinderTests
{
    [Fact]
    public void Only_the_step_that_each_start_checks_counts_as_TLS()
    {
        using var services = new ServiceCollection().AddLogging().BuildServiceProvider();
        var tls = new TlsOptions { LocalServerCertificateSelector = static (_, _) => null! };

        Assert.True(TlsFinder.IsIn(services, pipeline => pipeline.UseServerTls(tls)));
        Assert.False(TlsFinder.IsIn(services, pipeline => pipeline.UseClientTls(tls)));
        Assert.Contains(OrleansHooks.Required, static one => one.Type == OrleansInternals.TlsMiddleware);
    }
}
