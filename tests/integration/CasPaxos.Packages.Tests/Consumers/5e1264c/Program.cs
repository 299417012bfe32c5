// An application of release 5e1264c. Never change it: it shows that such applications still compile and run.
// Arguments: the databases of an initialised cluster.
using CasPaxos;
using CasPaxos.Changes;
using CasPaxos.Erasing;
using CasPaxos.Postgres;
using CasPaxos.Registers;
using CasPaxos.Registers.Slots;
using Shop;

await using var cluster = await PostgresCluster.OpenAsync(args);
var options = new RegisterClientOptions { Timeout = TimeSpan.FromMinutes(1) };
var client = new RegisterClient(cluster.Configuration, cluster.Acceptors, new ChangeCatalog(), options);

var key = new RegisterKey("orders/1");
var order = client.Register<Decision>(key);
WriteResult<Decision> created = await order.TryCreateAsync(new Decision(Lane.Slow));
RegisterState<Decision> changed = await order.UpdateAsync(state => state.Value! with { Lane = Lane.Fast });
var (applied, _, recovered) = await order.TryWriteAsync(new Decision(Lane.Slow), created.Current.ETag);
var page = await client.ListAsync(new ListQuery("orders/") { WithValues = true });
Console.WriteLine($"{changed.Value!.Lane}, stale {applied} {recovered}, {page.Registers.Count} listed");

// An ETag converts to a position.
var unknown = new Outcome.Unknown(new OperationId(Guid.NewGuid()), changed.ETag, "not sent");
var deleted = await client.RetryAsync(key, new Change.Delete(changed.ETag), unknown);
var other = await client.EraseAsync(new RegisterKey("orders/2"), default);
IReadOnlyList<SlotStatus> slots = await cluster.StatusAsync();
Console.WriteLine($"deleted {deleted is Outcome.Applied}, live {other == ErasureResult.Live}, {slots.Count} slots");

namespace Shop
{
    // The packages have types of these names too.
    public sealed record Decision(Lane Lane);

    public enum Lane
    {
        Slow,
        Fast,
    }
}
