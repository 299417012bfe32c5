#pragma warning disable ORLEANSEXP005 // Orleans marks its journaling as experimental.

using CasPaxos.Logs.Tests.Logs;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Journaling;

namespace CasPaxos.Orleans.Journals.Tests;

/// <summary>Orleans' binary format has zero bytes and bytes that are no text, unlike its default of JSON.</summary>
public sealed class BinaryJournalTests
{
    private const string Binary = "orleans-binary";

    [Theory]
    [InlineData(Binary)]
    [InlineData("json")]
    public async Task A_journal_in_the_binary_format_survives_compactions_and_restarts(string firstFormat)
    {
        IRegisterClient registers = new MemoryLogs().Registers;
        var expected = new Dictionary<string, string>();

        foreach (var format in (string[])[firstFormat, Binary, Binary])
        {
            await using var silo = await JournalSilos.StartSiloAsync(registers, builder => builder
                .AddCasPaxosJournalStorage(static options => options.CompactionBytes = 4096)
                .Configure<JournaledStateManagerOptions>(options => options.JournalFormatKey = format));
            var shelf = silo.Client.GetGrain<IShelfGrain>("binary");
            Assert.Equal(expected, await shelf.AllAsync());
            for (var count = 0; count < 20; count++)
            {
                var name = $"{expected.Count}";
                await shelf.PutAsync(name, expected[name] = $"\0\n\u00ff{new string('\0', 500)}");
            }
        }

        var journal = Assert.Single(await new LogClient(registers).ListAsync("orleans/journals/").ToListAsync());
        Assert.Equal(Binary, journal.Metadata["$format"]);
        Assert.True(journal.First > 0, "The journal was not compacted.");
    }
}
