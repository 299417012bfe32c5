using System.Runtime.Versioning;

namespace CasPaxos.Docs.Tests;

/// <summary>What no program of the manual waits for, on three MariaDB servers.</summary>
[Collection(CommandTests.OneAtATime)]
[UnsupportedOSPlatform("windows")]
public sealed class AdoNetHousekeepingTests
{
    private const string Program = """
        using CasPaxos;
        using CasPaxos.Orleans;
        using CasPaxos.Registers;
        using Microsoft.Extensions.DependencyInjection;
        using Microsoft.Extensions.Hosting;

        var builder = Host.CreateApplicationBuilder(args);
        builder.UseOrleans(silo => silo
            .UseCasPaxosLocalhostCluster("data")
            .Configure<CasPaxosOptions>(own => own.TombstoneAge = own.EraseInterval = TimeSpan.FromSeconds(1))
            .Configure<CasPaxosOptions>(own => own.Timeout = own.AcceptorTimeout = TimeSpan.FromMinutes(1))
            .AddCasPaxosGrainStorage("brief", options =>
            {
                options.ExpireAfter = TimeSpan.FromSeconds(10);
                options.Timeout = TimeSpan.FromMinutes(1);
            }));
        using var host = builder.Build();
        await host.StartAsync();

        var bytes = new byte[5_000_000];
        Random.Shared.NextBytes(bytes);
        var file = host.Services.GetRequiredService<IGrainFactory>().GetGrain<IFile>("large");
        await file.SaveAsync(bytes);
        Console.WriteLine($"read again: {(await file.LoadAsync()).SequenceEqual(bytes)}");

        var registers = host.Services.GetRequiredService<IRegisterClient>();
        Console.WriteLine($"listed: {(await registers.ListAsync(new ListQuery("grains/"))).Registers.Count}");
        while ((await registers.ListAsync(new ListQuery("grains/"))).Registers.Count > 0)
        {
            await Task.Delay(500);
        }

        // The state has expired. Then its tombstone and its chunks leave the table.
        var first = builder.Configuration["Databases:0"].Split(';', 2)[1];
        await using var source = new MySqlConnector.MySqlDataSource(first);
        await using var count = source.CreateCommand(
            "SELECT COUNT(*) FROM caspaxos_register WHERE register_key LIKE 'grains/%' OR LENGTH(record) > 50000");
        while ((long)await count.ExecuteScalarAsync() > 0)
        {
            await Task.Delay(500);
        }

        Console.WriteLine("erased");
        await host.StopAsync();

        public interface IFile : IGrainWithStringKey
        {
            Task SaveAsync(byte[] bytes);

            Task<byte[]> LoadAsync();
        }

        public sealed class FileGrain([PersistentState("file", "brief")] IPersistentState<List<byte[]>> file)
            : Grain, IFile
        {
            public Task SaveAsync(byte[] bytes)
            {
                file.State = [bytes];
                DeactivateOnIdle();
                return file.WriteStateAsync();
            }

            public Task<byte[]> LoadAsync()
            {
                DeactivateOnIdle();
                return Task.FromResult(file.State[0]);
            }
        }
        """;

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_large_state_is_stored_expires_and_leaves_the_tables()
    {
        await using var servers = await ProgramServers.StartAsync(ProgramServers.OnMariaDb(Program));
        using var program = new ProgramRunner(servers.Text);
        servers.Settings.ToList().ForEach(setting => program.Settings[setting.Key] = setting.Value);

        var run = await program.RunAsync();

        Assert.True(run.Printed == "read again: True\nlisted: 1\nerased\n", $"{run.Printed}\n{run.Log}");
    }
}
