using CasPaxos.Logs.Tests.Backups;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace CasPaxos.Orleans.Streams.Tests;

/// <summary>Operators alert on errors in the log, so a stop must cause none.</summary>
public sealed class QuietStopTests
{
    [Fact]
    public async Task A_stop_logs_no_error_after_an_import_has_replaced_the_subscriptions()
    {
        var (store, stream) = (new TestStore.Memory(), StreamCluster.NewStream());
        using var log = new ErrorLog();
        await using var silo = await new SingleSilo(store)
        {
            Silo = builder => builder.Services.AddSingleton<ILoggerProvider>(log),
        }.StartAsync();
        await silo.Get<int>(stream).SubscribeAsync(new Inbox<int>());
        await silo.PublishAsync(stream, 0, 1);
        await silo.DrainAsync();
        var undo = await Undo.OfKeysAsync(store.Connect(), ReservedKeys.Grains);
        await silo.Get<int>(stream).SubscribeAsync(new Inbox<int>());
        await Eventually.HoldsAsync(async () => await undo.ImportAsync() == "1 Overwritten");

        await silo.DisposeAsync();

        log.RequireNone();
    }
}
