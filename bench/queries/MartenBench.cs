using CasPaxos.Shop;
using JasperFx.Events;
using JasperFx.Events.Projections;
using Marten;
using Marten.Events.Projections;

namespace CasPaxos.Bench;

public sealed record DepositDocument(string Id, long Amount);

/// <summary>The same rows and events in Marten, with its default settings, on one PostgreSQL server.</summary>
internal static class MartenBench
{
    public static async Task RunAsync(string database, int states, Load load)
    {
        await using var store = DocumentStore.For(options =>
        {
            options.Connection($"{database};Maximum Pool Size=20");
            options.Schema.For<OrderRow>().Index(row => row.City);
            options.RegisterDocumentType<DepositDocument>();
            options.Events.StreamIdentity = StreamIdentity.AsString;
            options.Projections.Add(new Deposits(), ProjectionLifecycle.Async);
        });
        await store.Storage.ApplyAllConfiguredChangesToDatabaseAsync();
        await store.BulkInsertAsync(
            Enumerable.Range(0, states).Select(index => new OrderRow($"{index}", $"city-{index}", 0, 1)).ToList());
        await load.MeasureLookupAsync("lookup in Marten", async () =>
        {
            var city = $"city-{Random.Shared.Next(states)}";
            await using var session = store.QuerySession();
            await session.Query<OrderRow>().Where(row => row.City == city).SingleAsync();
        });

        using var daemon = await store.BuildProjectionDaemonAsync();
        await daemon.StartAllAsync();
        await load.MeasureLagAsync("lag of Marten's projection", AppendAsync, async key =>
        {
            await using var session = store.QuerySession();
            return await session.LoadAsync<DepositDocument>($"{key}/1") is not null;
        });
        await daemon.StopAllAsync();

        async Task AppendAsync(string key)
        {
            await using var session = store.LightweightSession();
            session.Events.Append(key, new Deposited(1));
            await session.SaveChangesAsync();
        }
    }

    private sealed class Deposits : IProjection
    {
        public Task ApplyAsync(
            IDocumentOperations operations, IReadOnlyList<IEvent> events, CancellationToken cancellation)
        {
            foreach (var one in events)
            {
                operations.Insert(new DepositDocument($"{one.StreamKey}/{one.Version}", ((Deposited)one.Data).Amount));
            }

            return Task.CompletedTask;
        }
    }
}
