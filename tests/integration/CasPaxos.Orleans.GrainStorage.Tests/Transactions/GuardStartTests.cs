using CasPaxos.Orleans.Overviews;
using CasPaxos.Orleans.Storage;
using CasPaxos.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Runtime.Hosting;
using Orleans.Storage;

namespace CasPaxos.Orleans.GrainStorage.Tests.Transactions;

/// <summary>A silo whose guard does not fit its Orleans does not start.</summary>
public sealed class GuardStartTests
{
    private const string Activation = "Orleans.Runtime.ActivationData";
    private const string Counter = "Orleans.Transactions.Abstractions.AccessCounter";

    [Fact]
    public async Task A_member_that_the_guard_needs_stops_the_start_if_it_is_gone()
    {
        var failure = await Assert.ThrowsAsync<OrleansConfigurationException>(() => StartAsync(Counter, Bank.AddUsual));

        Assert.Contains("The storage 'Default' cannot guard transactions", failure.Message, StringComparison.Ordinal);
        Assert.Contains("AccessCounter.Reads: Int32", failure.Message, StringComparison.Ordinal);
        Assert.Contains("set GuardTransactions to false", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_member_that_only_the_drain_needs_causes_a_warning(bool isFromFactory)
    {
        using var logged = new RecordingLogger();
        SetupPart[] parts = [];
        Action<ISiloBuilder> addStorage = isFromFactory ? AddFromFactory : Bank.AddUsual;

        await StartAsync(Activation, silo => addStorage(silo
            .ConfigureLogging(log => log.AddProvider(logged))
            .AddStartupTask((services, _) => Task.FromResult(parts = [.. services.GetServices<SetupPart>()]))));

        Assert.Contains(4050, logged.Ids);
        var reported = parts.Aggregate(new SiloSetup(), static (setup, part) => part(setup));
        Assert.Contains("event 4050", Assert.Single(reported.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public Task A_storage_that_the_application_creates_stops_it_too() =>
        Assert.ThrowsAsync<OrleansConfigurationException>(() => StartAsync(Counter, AddFromFactory));

    [Theory]
    [InlineData(Activation)]
    [InlineData(Counter)]
    public async Task It_starts_with_the_guard_turned_off_or_without_transactions(string type)
    {
        Assert.Null(await Record.ExceptionAsync(() => StartAsync(type, static silo =>
            silo.AddCasPaxosGrainStorageAsDefault(static one => one.GuardTransactions = false).UseTransactions())));
        Assert.Null(await Record.ExceptionAsync(
            () => StartAsync(type, static silo => silo.AddCasPaxosGrainStorageAsDefault())));
    }

    private static void AddFromFactory(ISiloBuilder silo)
    {
        ProviderHosts.AddTo(silo.Services, static services => services.GetKeyedService<IGrainStorage>("Default"));
        silo.UseTransactions().Services.AddGrainStorage(
            "Default", static (services, name) => CasPaxosGrainStorageFactory.Create(services, name, new()));
    }

    private static Task StartAsync(string changed, Action<ISiloBuilder> add) => new Bank().RunAsync(
        bank => bank.AddSiloAsync("blue", silo => add(
            silo.ConfigureServices(services => services.AddSingleton<LoadedOrleans>(new OtherOrleans(changed))))));

    private sealed class OtherOrleans(string changed) : LoadedOrleans
    {
        public override Type? Find(string assembly, string type) =>
            type == changed ? typeof(object) : base.Find(assembly, type);
    }
}
