using System.Text.Json;
using CasPaxos.Registers;
using CasPaxos.Registers.Acceptors;
using CasPaxos.Registers.Roots;
using CasPaxos.Roots;

namespace CasPaxos.Migration.Tests;

public sealed class RootFormatTests
{
    /// <summary>The sample has the keys and the values, in hex, of two roots and their parts.</summary>
    [Fact]
    public async Task Values_in_parts_of_format_1_are_read_and_kept()
    {
        var sample = JsonSerializer.Deserialize<Dictionary<string, string>>(
            await File.ReadAllTextAsync(Sample.PathOf("root-format-1", "registers.json")))!;
        var client = new RegisterClient(
            Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid()]),
            [new MemoryAcceptor()],
            options: new() { Timeout = TimeSpan.FromMinutes(1) });
        foreach (var (key, value) in sample)
        {
            await (PartKeys.Contains(key) ? client.Parts.Registers : client)
                .PutAsync(new(key), Convert.FromHexString(value));
        }

        var counts = await client.Parts.Collector.SweepAsync("", TimeSpan.Zero, default);

        Assert.Equal(default, counts);
        foreach (var (key, version) in new[] { (new RegisterKey("short"), 1L), (new(new string('k', 1000)), 7L) })
        {
            var root = Assert.IsType<Outcome.Applied>(await client.GetAsync(key)).Current;
            var value = await LargeValues.ReadAsync(client, key, root, default);
            Assert.Equal("a value in parts"u8, value.Payload.Span);
            Assert.Equal(version, value.ETag.Version);
        }
    }
}
