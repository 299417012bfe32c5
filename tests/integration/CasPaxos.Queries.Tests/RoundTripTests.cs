using System.Diagnostics;
using System.Security.Cryptography;
using CasPaxos.Orleans.Testing;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Storage;

namespace CasPaxos.Queries.Tests;

/// <summary>Follows docs/back-to-adonet.md with the real programs.</summary>
[Collection(nameof(ShopFixture))]
[Trait("Category", "Slow")]
public sealed class RoundTripTests(ShopFixture fixture, ITestOutputHelper output)
{
    /// <summary>Keys of every kind, as Orleans writes them: text, integers and Guids, also with extensions.</summary>
    private static readonly string[] Keys =
    [
        "large", "packed", "ключ/№1", "x'; --", "5 ", new('ю', 510), "0", "A", "FFFFFFFFFFFFFFFF", "12+x/+",
        "0f8b6d2c1a5e4f0b9c3d77aa10e0b1ff", "0f8b6d2c1a5e4f0b9c3d77aa10e0b1ff+y",
    ];

    private static readonly DateTime Start = new(2090, 1, 2, 3, 4, 5, 678, DateTimeKind.Utc);

    private readonly Dictionary<string, Order?> _expected = [];

    [Fact]
    public async Task An_application_moves_in_works_and_returns_with_every_state_and_reminder()
    {
        var old = await ShopCluster.CreateDatabaseAsync(fixture.Postgres, "before");
        var back = await ShopCluster.CreateDatabaseAsync(fixture.Postgres, "back");
        string[] mirror =
        [
            "mirror-adonet", "--to", back, "--service-id", ShopCluster.Service,
            "--distinct-keys=state", "--distinct-keys=profile",
        ];
        await StockSilo.UseAsync(
            old, ShopCluster.Service, services => WriteAsync(services, ["kept", "changed", "cleared"], total: 1));
        await using var shop = new ShopCluster(members: 1);
        await shop.CreateAsync();
        await ShopFixture.RunCommandAsync(shop, 0, "import-adonet", "--from", old, "--state", "order=order:string");
        await RemindAsync(shop, "changed", "removed", TimeSpan.FromHours(1));
        using var running = ShopFixture.StartCommand(shop, mirror);
        try
        {
            await running.SaidAsync("Current.").WaitAsync(ShopFixture.Limit);
            await WorkAsync(shop);
        }
        finally
        {
            running.Interrupt();
        }

        Assert.Equal(130, (await running.EndAsync()).ExitCode);
        await RefuseWhileSiloRunsAsync(shop, mirror);
        await WriteAsync(shop.Running[0].Services, ["changed", "last"], total: 3);

        var stop = Stopwatch.StartNew();
        await shop.StopAsync(0);
        await using var node = SiloProcess.Start(
            SiloProcessCluster.CommonSettings(0).Concat(shop.SettingsOf(0)).ToDictionary(), shop.Folder.PathOf("log"));
        await node.WaitUntilReadyAsync();
        var final = await ShopFixture.RunCommandAsync(shop, 9, [.. mirror, "--final"]);

        Assert.Matches(
            "^REMAINS  event logs of journaled grains: 1, such as .*/account/ada\nThe mirror is", final.Text);
        await StockSilo.UseAsync(back, ShopCluster.Service, services =>
        {
            output.WriteLine($"The stop took {stop.Elapsed.TotalSeconds:N0} s. {final}");
            return CheckAsync(services);
        });
    }

    private static async Task RefuseWhileSiloRunsAsync(ShopCluster shop, string[] mirror)
    {
        using var early = ShopFixture.StartCommand(shop, [.. mirror, "--final"]);
        await early.SaidAsync("for heartbeats");
        await shop.Get<IMembershipTable>().UpdateIAmAliveAsync(
            new() { SiloAddress = shop.Get<ILocalSiloDetails>().SiloAddress, IAmAliveTime = DateTime.UtcNow }, default);
        Assert.Matches("(?s)^exit code 2.*still writes heartbeats", $"{await early.EndAsync()}");
    }

    private static Task<string?> RemindAsync(ShopCluster shop, string key, string name, TimeSpan period) =>
        shop.Get<IReminderTable>().UpsertRow(
            new() { GrainId = GrainId.Create("order", key), ReminderName = name, StartAt = Start, Period = period });

    private async Task WorkAsync(ShopCluster shop)
    {
        await WriteAsync(shop.Running[0].Services, [.. Keys, "changed"], total: 2);
        await shop.Order("cleared").ClearAsync();
        _expected["cleared"] = null;
        await shop.Account("ada").DepositAsync(1);
        var (reminders, grain) = (shop.Get<IReminderTable>(), GrainId.Create("order", "changed"));
        Assert.True(await reminders.RemoveRow(grain, "removed", (await reminders.ReadRow(grain, "removed"))!.ETag!));
        await Task.WhenAll(Keys.Take(5).Select(key => RemindAsync(shop, key, "it's/due", TimeSpan.FromDays(40))));
    }

    private async Task WriteAsync(IServiceProvider services, string[] keys, long total)
    {
        foreach (var key in keys)
        {
            var note = key == "large" ? RandomNumberGenerator.GetHexString(3_000_000)
                : new('n', key == "packed" ? 9000 : 1);
            _expected[key] = new() { City = key, Total = total, Note = note };
            await services.GetRequiredService<IGrainFactory>().GetGrain<IOrderGrain>(key).SetAsync(key, total, note);
        }
    }

    private async Task CheckAsync(IServiceProvider services)
    {
        Assert.IsType<AdoNetGrainStorage>(services.GetRequiredService<IGrainStorage>());
        foreach (var (key, order) in _expected)
        {
            var grain = services.GetRequiredService<IGrainFactory>().GetGrain<IOrderGrain>(key);
            Assert.Equal(order, await grain.GetAsync());
            await grain.SetAsync("Back", 0);
        }

        var reminders = services.GetRequiredService<IReminderTable>();
        Assert.Equal(5, (await reminders.ReadRows(0, 0)).Reminders.Count);
        foreach (var grain in Keys.Take(5).Select(static key => GrainId.Create("order", key)))
        {
            var hash = grain.GetUniformHashCode();
            var found = Assert.Single((await reminders.ReadRows(hash - 1, hash)).Reminders);
            Assert.Equal(
                (grain, "it's/due", Start, TimeSpan.FromDays(40)),
                (found.GrainId, found.ReminderName, found.StartAt, found.Period));
        }
    }
}
