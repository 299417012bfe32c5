using CasPaxos.Orleans;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

// Arguments: the two ports of the silo, and then the databases of an initialised cluster.
var builder = Host.CreateApplicationBuilder();
builder.Logging.ClearProviders();
builder.UseOrleans(silo =>
{
    silo.UseLocalhostClustering(siloPort: int.Parse(args[0]), gatewayPort: int.Parse(args[1]));
    silo.AddCasPaxos(options =>
    {
        foreach (var database in args[2..])
        {
            options.Slots.Add(new CasPaxosSlotOptions { ConnectionString = database });
        }

        options.Slot = 0;
    });
});
using var host = builder.Build();
await host.StartAsync();

var visits = host.Services.GetRequiredService<IGrainFactory>().GetRegister<int>("visits");
for (var tries = 1; ; tries++)
{
    try
    {
        await visits.WriteAsync(41);
        break;
    }
    catch (RegisterGrainException) when (tries < 30)
    {
        // On a busy machine, the first call may need longer than its timeout.
    }
}

var seen = await visits.ReadAsync();
var attempt = await visits.TryWriteAsync(seen.Value + 1, expected: seen.ETag);
Console.WriteLine($"visits {(await visits.ReadAsync()).Value}, swapped {attempt.Applied}");
await host.StopAsync();
