using CasPaxos.Orleans.Testing;
using CasPaxos.Registers;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Storage;

namespace CasPaxos.Orleans.Nodes.Tests;

/// <summary>What an application expects of its providers, beyond states and reminders.</summary>
[Collection(ClusterTests.Collection)]
public sealed class ProviderTests
{
    private const string PubSubStore = "PubSubStore";

    [Fact]
    public async Task Streams_have_a_storage_and_a_thousand_readers_of_reminders_wait_for_their_turn()
    {
        await using var cluster = new TestCluster(new TestStore.Nodes(1));
        await cluster.StartAsync(0);
        var storage = cluster[0].GetRequiredKeyedService<IGrainStorage>(PubSubStore);
        var grain = GrainId.Create("pubsubrendezvous", "stream");
        var table = cluster[0].GetRequiredService<IReminderTable>();
        await Task.WhenAll(Enumerable.Range(0, 10).Select(number => table.UpsertRow(new ReminderEntry
        {
            GrainId = GrainId.Create("nobody", $"{number}"),
            ReminderName = "later",
            StartAt = DateTime.UtcNow.AddYears(1),
            Period = TimeSpan.FromDays(1),
        })));

        await storage.WriteStateAsync("subscribers", grain, new GrainState<Note>(new Note { Text = "kept" }));
        var ranges = await Task.WhenAll(Enumerable.Range(0, 1000).Select(_ => ReadAsync(triesLeft: 5)));

        var read = new GrainState<Note>(new Note());
        await storage.ReadStateAsync("subscribers", grain, read);
        Assert.Equal("kept", read.State!.Text);
        Assert.Single((await cluster[0].GetRequiredService<IRegisterClient>().ListAsync("grains/")).Registers);
        Assert.All(ranges, range => Assert.Equal(10, range.Reminders.Count));

        // On a busy machine, the only store can miss its time for an answer. A refused turn must still fail the test.
        async Task<ReminderTableData> ReadAsync(int triesLeft)
        {
            try
            {
                return await table.ReadRows(0, 0);
            }
            catch (RegisterGrainUnavailableException slow) when (triesLeft > 0 && slow.Message.Contains("Replica 0:"))
            {
                await Task.Delay(TimeSpan.FromSeconds(1));
                return await ReadAsync(triesLeft - 1);
            }
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_storage_that_an_application_has_for_streams_is_used(bool isAddedFirst)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.UseOrleans(silo =>
        {
            _ = isAddedFirst ? silo.AddMemoryGrainStorage(PubSubStore) : null;
            silo.UseCasPaxosCluster(options =>
            {
                options.Nodes.Add("http://127.0.0.1:1");
                options.ClusterSecrets.Add(TestNodes.ClusterSecret);
            });
            _ = isAddedFirst ? null : silo.AddMemoryGrainStorage(PubSubStore);
        });
        using var host = builder.Build();

        var storage = host.Services.GetRequiredKeyedService<IGrainStorage>(PubSubStore);

        Assert.IsType<MemoryGrainStorage>(storage);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_silo_with_only_the_guard_gets_no_grain_of_the_service_and_passes_on_the_calls_of_clients()
    {
        Skip.For(PostgresBinaries.SkipReason);
        await using var postgres = await PostgresTestCluster.StartAsync();
        await using var cluster = new TestCluster(new TestStore.Given());
        await cluster.AddSiloAsync(silo => silo.AddCasPaxos(options =>
        {
            postgres.ConnectionStrings.ToList().ForEach(one => options.Slots.Add(new() { ConnectionString = one }));
            options.ClusterSecrets.Add(TestNodes.ClusterSecret);
        }));
        var guarded = await cluster.AddSiloAsync(static silo => silo.UseConnectionGuard(TestNodes.ClusterSecret));
        var client = await cluster.ConnectAsync(static own => own.AddCasPaxos(), guarded.Number);
        var registers = client.GetRegisterClient();

        var outcomes = await Task.WhenAll(Enumerable.Range(0, 200).Select(key => registers.ExecuteAsync(
            new RegisterKey($"{key}"),
            new Operation(new OperationId(Guid.NewGuid()), new Changes.Change.Put(new byte[1])),
            TimeSpan.FromMinutes(1))));

        Assert.All(outcomes, outcome => Assert.IsType<Outcome.Applied>(outcome));
        Assert.DoesNotContain(
            guarded.Services.GetRequiredService<IClusterManifestProvider>().LocalGrainManifest.Grains.Keys,
            type => type.ToString()!.StartsWith("caspaxos.", StringComparison.Ordinal));
    }
}
