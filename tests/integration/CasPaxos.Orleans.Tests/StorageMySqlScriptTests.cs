using CasPaxos.Orleans.Slots;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

namespace CasPaxos.Orleans.Tests;

/// <summary>All queries of sql/orleans-storage/mariadb.sql, through Orleans' provider, on both products.</summary>
[Trait("Category", "Slow")]
public sealed class StorageMySqlScriptTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Of_all_who_write_clear_or_delete_with_one_ETag_exactly_one_succeeds(bool isMySql)
    {
        var reason = isMySql ? MariaDbServer.MySqlSkipReason : MariaDbServer.SkipReason;
        Skip.For(reason);
        await using var server = await (isMySql ? MariaDbServer.StartMySqlAsync() : MariaDbServer.StartAsync());
        var database = await server.CreateStorageAsync("states");
        foreach (var deletes in new[] { false, true })
        {
            using var host = StorageSlotHost.Build(silo => silo.AddCasPaxosAdoNetSlot("states", options =>
            {
                (options.Invariant, options.ConnectionString) = (MariaDbServer.Invariant, database);
                options.DeleteStateOnClear = deletes;
            }));
            var storage = host.Services.GetRequiredKeyedService<IGrainStorage>("states");
            for (var round = 0; round < 20; round++)
            {
                var id = GrainId.Create("test", $"key.{deletes}.{round}");
                var first = await RaceAsync(etag: null, state => storage.WriteStateAsync("state", id, state));
                var second = await RaceAsync(first.ETag, state => storage.WriteStateAsync("state", id, state));
                var read = new SlotState<ServerRecord>(new());
                await storage.ReadStateAsync("state", id, read);
                await RaceAsync(read.ETag, state => storage.ClearStateAsync("state", id, state));
                var cleared = new SlotState<ServerRecord>(new());
                await storage.ReadStateAsync("state", id, cleared);

                Assert.Equal(("1", "2"), (first.ETag, second.ETag));
                Assert.Equal((second.ETag, second.State.Name), (read.ETag, read.State.Name));
                Assert.Equal((deletes ? null : "3", null), (cleared.ETag, cleared.State.Name));
            }
        }
    }

    /// <returns>The state of the only winner.</returns>
    private static async Task<SlotState<ServerRecord>> RaceAsync(string? etag, Func<SlotState<ServerRecord>, Task> call)
    {
        var results = await Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
        {
            var state = new SlotState<ServerRecord>(new() { Name = $"it's {Guid.NewGuid()}" })
            {
                ETag = etag,
                RecordExists = etag is not null,
            };
            try
            {
                await call(state);
                return state;
            }
            catch (InconsistentStateException)
            {
                return null;
            }
        }));
        return Assert.Single(results.OfType<SlotState<ServerRecord>>());
    }
}
