// An application of release b524865. Never change it: it shows that such applications still compile and run.
// Arguments: the two ports of the silo, and then the databases of an initialised cluster.
using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using CasPaxos;
using CasPaxos.Orleans;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans;
using Orleans.Hosting;
using Orleans.Runtime;
using Shop;

var databases = args[2..];

// Registers in memory, with an acceptor and a change of the application.
var catalog = new ChangeCatalog(custom: new Dictionary<string, ChangeFunction>
{
    ["drop"] = (_, _) => new ChangeResult.Delete(At: 0),
});
var client = new RegisterClient(
    Configuration.Majority(Guid.NewGuid(), 1, [Guid.NewGuid(), Guid.NewGuid()]),
    new IAcceptor[] { new MemoryAcceptor(), new OwnAcceptor() },
    catalog,
    new RegisterClientOptions
    {
        Timeout = TimeSpan.FromMinutes(1),
        Proposer = ProposerSettings.Default with { Patience = TimeSpan.FromMilliseconds(20), DeliveredOnce = false },
    });
var key = new RegisterKey("seat");
var seat = client.Register<Position>(key);
Attempted<Position> created = await seat.TryCreateAsync(new Position(1));
Held<Position> moved = await seat.UpdateAsync((Held<Position> held) => new Position(held.Value!.Row + 1));
var (applied, current) = await seat.TryWriteAsync(new Position(9), created.Current.ETag);
var listed = await client.ListAsync("se", after: null, limit: 10);
var drop = new Operation(new OperationId(Guid.NewGuid()), new Change.Custom("drop", default), Guid.NewGuid());
await client.ExecuteAsync(key, drop, timeout: null);
ErasureResult young = await client.EraseAsync(key, tombstoneAge: TimeSpan.FromHours(1));
Console.WriteLine($"row {moved.Value!.Row}, stale {applied} {current.Value!.Row}");
Console.WriteLine($"{listed.Registers.Count} listed, {young}");

// PostgreSQL, without Orleans.
await using (var cluster = await PostgresCluster.OpenAsync(databases))
{
    IReadOnlyList<PostgresSlotStatus> slots = await cluster.StatusAsync();
    Console.WriteLine($"slots {string.Join(' ', slots.Select(status => status.Slot))}");
}

// A silo with grain storage.
var builder = Host.CreateApplicationBuilder();
builder.Logging.ClearProviders();
builder.UseOrleans(silo => silo
    .UseLocalhostClustering(siloPort: int.Parse(args[0]), gatewayPort: int.Parse(args[1]))
    .AddCasPaxosGrainStorageAsDefault((CasPaxosGrainStorageOptions options) => Connect(options)));
using var host = builder.Build();
await host.StartAsync();
Console.WriteLine(await host.Services.GetRequiredService<IGrainFactory>().GetGrain<IBasket>("ada").AddAsync("apples"));
await host.StopAsync();

void Connect(PassiveDatabasesOptions options)
{
    options.Timeout = TimeSpan.FromMinutes(1);
    Array.ForEach(databases, options.ConnectionStrings.Add);
}

sealed class OwnAcceptor : IAcceptor
{
    private readonly SortedDictionary<RegisterKey, AcceptorRow> _rows = [];

    public Task<IReadOnlyList<AcceptorReply>> AskAsync(IReadOnlyList<AcceptorCall> batch, CancellationToken token)
    {
        lock (_rows)
        {
            return Task.FromResult<IReadOnlyList<AcceptorReply>>([.. batch.Select(Answer)]);
        }
    }

    public Task<ScanPage> ScanAsync(ScanRequest request, CancellationToken token)
    {
        lock (_rows)
        {
            var rows = _rows.Where(row => row.Key.Text.StartsWith(request.Prefix, StringComparison.Ordinal))
                .Select(row => new ScannedRow(row.Key, row.Value.Accepted, Head: Head(row.Value.Value)));
            return Task.FromResult(new ScanPage([.. rows], Complete: true));
        }
    }

    private static ReadOnlyMemory<byte> Head(ReadOnlyMemory<byte> value) =>
        value[..Math.Min(value.Length, RecordHead.BytesMax)];

    private AcceptorReply Answer(AcceptorCall call)
    {
        var state = new AcceptorState(Epoch: 1, Ballot.Zero, _rows.GetValueOrDefault(call.Key));
        var (reply, persist) = Acceptor.Decide(state, call.Request);
        if (persist is { Row: { } row })
        {
            _rows[call.Key] = row;
        }

        return reply;
    }
}

namespace Shop
{
    // A later release has a type of this name too.
    public sealed record Position(int Row);

    public interface IBasket : IGrainWithStringKey
    {
        Task<string> AddAsync(string item);
    }

    public sealed class Basket([PersistentState("items")] IPersistentState<List<string>> items) : Grain, IBasket
    {
        public async Task<string> AddAsync(string item)
        {
            items.State.Add(item);
            await items.WriteStateAsync();
            await items.ReadStateAsync();
            return new StringBuilder("basket ").AppendJoin(' ', items.State).ToString();
        }
    }
}
