using CasPaxos.Orleans.Storage;
using CasPaxos.Registers;
using CasPaxos.Registers.Proposers;
using CasPaxos.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace CasPaxos.Orleans.Clustering.Tests;

public sealed class ProviderWiringTests
{
    private const string Database = "Host=127.0.0.1;Port=1;Database=unused";

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_grain_storage_waits_for_a_busy_quorum_unless_its_timeout_is_set(bool inSection, bool inCode)
    {
        var section = new ConfigurationBuilder()
            .AddInMemoryCollection([new(inSection ? "Timeout" : "StartTimeout", "00:00:05")]).Build();
        var host = Build(silo => silo.AddCasPaxosGrainStorage("own", (CasPaxosGrainStorageOptions options) =>
        {
            section.Bind(options);
            options.ConnectionStrings.Add(Database);
            options.Timeout = inCode ? TimeSpan.FromSeconds(5) : options.Timeout;
        }));
        await using var disposal = (IAsyncDisposable)host;

        var parts = host.Services.GetRequiredKeyedService<StorageParts>("own");

        Assert.Equal(
            inSection || inCode ? TimeSpan.FromSeconds(5) : Deadline.PatientArgument,
            parts.Options.TimeLimit.TimeoutFor(parts.Registers));
        Assert.Equal(TimeSpan.FromSeconds(5), parts.Options.TimeLimit.TimeoutFor(new Decorator(parts.Registers)));
    }

    [Fact]
    public async Task A_silo_starts_without_the_databases_of_providers_that_others_have_replaced()
    {
        var host = Build(silo => silo
            .AddCasPaxosGrainStorage(
                "own", (CasPaxosGrainStorageOptions options) => options.ConnectionStrings.Add(Database))
            .UseCasPaxosReminders((CasPaxosReminderOptions options) => options.ConnectionStrings.Add(Database))
            .AddMemoryGrainStorage("own")
            .UseInMemoryReminderService());
        await using var disposal = (IAsyncDisposable)host;

        await host.StartAsync();

        Assert.Equal(SiloStatus.Active, host.Services.GetRequiredService<ISiloStatusOracle>().CurrentStatus);
        await host.StopAsync();
    }

    private static IHost Build(Action<ISiloBuilder> configure) =>
        OptionsTests.Silo([], silo => configure(silo.UseLocalhostClustering(FreePorts.Next(), FreePorts.Next())));

    private sealed class Decorator(IRegisterClient inner) : DelegatingRegisterClient(inner);
}
