using System.Buffers.Binary;
using CasPaxos.Orleans.Connections;
using CasPaxos.Orleans.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans.Tests;

/// <summary>A silo does not start if Orleans writes messages otherwise than the gateway guard reads them.</summary>
public sealed class WireFormatTests
{
    [Theory]
    [InlineData("a field at the end of the header", "They differ in the end of a header.")]
    [InlineData("another direction", "They differ in the direction or the number of a call.")]
    [InlineData("a wider number", "Use the version of Orleans that this package depends on (major version 10)")]
    [Trait("Category", "Slow")]
    public async Task Another_format_stops_the_start_with_the_remedy(string change, string message)
    {
        await using var cluster = new TestCluster(GatewayApplication.Spec);
        cluster.Configure +=
            silo => silo.Services.AddSingleton<OrleansWire>(services => new OtherWire(services, change));

        var refusal = await cluster.RefuseAsync(0);

        Assert.Contains("has a message format that the gateway guard", refusal, StringComparison.Ordinal);
        Assert.Contains(message, refusal, StringComparison.Ordinal);
    }

    private sealed class OtherWire(IServiceProvider services, string change) : OrleansWire(services)
    {
        public override byte[] Write(long id, params (string Name, object? Value)[] properties)
        {
            var bytes = base.Write(id, properties);
            if (change == "another direction")
            {
                bytes[8 + 2] ^= 4;
                return bytes;
            }

            var header = BinaryPrimitives.ReadInt32LittleEndian(bytes);
            var at = 8 + (change == "a wider number" ? 12 : header);
            BinaryPrimitives.WriteInt32LittleEndian(bytes, header + 1);
            return [.. bytes[..at], 9, .. bytes[at..]];
        }
    }
}
