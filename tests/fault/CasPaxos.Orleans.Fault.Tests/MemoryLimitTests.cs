using System.Net;
using CasPaxos.Orleans.Testing;

namespace CasPaxos.Orleans.Fault.Tests;

/// <summary>Silos with default settings size their caches and queues by the memory that they have.</summary>
[Trait("Category", "Slow")]
public sealed class MemoryLimitTests
{
    [Fact]
    public async Task Nodes_with_a_heap_of_256_MiB_store_more_than_that_in_values_of_500_kB()
    {
        await using var silos = await SiloProcessCluster.StartNodesAsync(new SiloProcessClusterOptions
        {
            LauncherOf = static _ => ["env", "DOTNET_GCHeapHardLimit=0x10000000"],
            Settings = new Dictionary<string, string> { ["CasPaxos:Timeout"] = "00:01:00" },
        });
        using var http = new HttpClient { BaseAddress = silos.HttpUrls[0] };
        var value = new byte[500_000];

        await Parallel.ForAsync(0, 600, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (number, stop) =>
        {
            using var content = new ByteArrayContent(value);
            using var answer = await http.PutAsync(new Uri($"registers/big/{number}", UriKind.Relative), content, stop);
            Assert.Equal(HttpStatusCode.Created, answer.StatusCode);
        });

        Assert.All(silos.Silos, static silo =>
            Assert.DoesNotContain(nameof(OutOfMemoryException), silo.ReadLog(), StringComparison.Ordinal));
    }
}
