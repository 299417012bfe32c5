using System.Buffers.Binary;
using CasPaxos.Orleans.Connections;
using CasPaxos.Testing;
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
        var port = FreePorts.Next();
        using var silo = GatewayApplication.BuildSilo(port, FreePorts.Next(), port, builder =>
            builder.Services.AddSingleton<OrleansWire>(services => new OtherWire(services, change)));

        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(() => silo.StartAsync());

        Assert.Contains("has a message format that the gateway guard", failure.Message, StringComparison.Ordinal);
        Assert.Contains(message, failure.Message, StringComparison.Ordinal);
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
