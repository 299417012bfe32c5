// Arguments: the port of the silo, and an empty folder.
using CasPaxos.Orleans.Admin;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

using var host = await new HostBuilder()
    .UseOrleans(silo => silo.UseCasPaxosLocalhostCluster(Path.Combine(args[1], "data"), int.Parse(args[0]), 0))
    .StartAsync();
var admin = host.Services.GetRequiredService<CasPaxosAdmin>();
var grains = host.Services.GetRequiredService<IGrainFactory>();
var (ten, sixteen) = (grains.GetGrain<IBasketGrain>(10, "eu"), grains.GetGrain<IBasketGrain>(16, "eu"));

await ten.AddAsync("apples");
var backup = await admin.BackupAsync(Path.Combine(args[1], "backup.jsonl.gz"));
await Task.WhenAll(ten.AddAsync("nails"), sixteen.AddAsync("pears"));

var request = new UndoRequest { Grain = ten.GetGrainId(), SaveTo = args[1] };
var undone = await admin.UndoAsync(new BackupSource(backup.Path), request);
await PrintAsync("undone");
await admin.UndoAsync(undone.Saved!, request);
await PrintAsync("taken back");
await admin.ForgetAsync(ten.GetGrainId());
await PrintAsync("forgotten");
await host.StopAsync();

async Task PrintAsync(string step) =>
    Console.WriteLine($"{step}: [{await ten.ListAsync()}] [{await sixteen.ListAsync()}]");

public interface IBasketGrain : IGrainWithIntegerCompoundKey
{
    Task AddAsync(string item);

    Task<string> ListAsync();
}

public sealed class BasketGrain : Grain<List<string>>, IBasketGrain
{
    public Task AddAsync(string item)
    {
        State.Add(item);
        return WriteStateAsync();
    }

    public Task<string> ListAsync() => Task.FromResult(string.Join(' ', State));
}
