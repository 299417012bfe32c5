using CasPaxos.Orleans;
using CasPaxos.Orleans.AdoNet;
using CasPaxos.Registers.Databases;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Runtime.Hosting;
using Orleans.Storage;

namespace Orleans.Hosting;

/// <summary>Adds slots in Orleans' ADO.NET grain storage to silos.</summary>
public static class CasPaxosAdoNetSiloBuilderExtensions
{
    /// <summary>
    /// Adds a check of slots in ADO.NET grain storages. It runs whenever such a slot starts to serve. On PostgreSQL, it
    /// requires a unique key in the table, and settings with which confirmed writes are durable. Needed for slots in
    /// storages that were added with AddAdoNetGrainStorage.
    /// </summary>
    /// <param name="builder">The silo.</param>
    public static ISiloBuilder AddCasPaxosAdoNet(this ISiloBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (!builder.Services.Any(service => service.ImplementationType == typeof(AdoNetSlotCheck)))
        {
            builder.Services.AddSingleton<ISlotStoreCheck, AdoNetSlotCheck>();
        }

        return builder;
    }

    /// <summary>
    /// Adds an ADO.NET grain storage for one slot, and the check of <see cref="AddCasPaxosAdoNet"/>. It uses Orleans'
    /// own provider, but the silo can start while the storage's database is down, which AddAdoNetGrainStorage does not
    /// allow. The slot serves once the database is back.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="name">The name of the storage, for <see cref="CasPaxosSlotOptions.GrainStorage"/>.</param>
    /// <param name="configure">Sets the invariant and the connection string.</param>
    public static ISiloBuilder AddCasPaxosAdoNetSlot(
        this ISiloBuilder builder, string name, Action<AdoNetGrainStorageOptions> configure) =>
        builder.AddCasPaxosAdoNetSlot(name, options => options.Configure(configure));

    /// <summary>Does the same with options that depend on services.</summary>
    /// <param name="builder">The silo.</param>
    /// <param name="name">The name of the storage, for <see cref="CasPaxosSlotOptions.GrainStorage"/>.</param>
    /// <param name="configure">Sets the invariant and the connection string.</param>
    public static ISiloBuilder AddCasPaxosAdoNetSlot(
        this ISiloBuilder builder, string name, Action<OptionsBuilder<AdoNetGrainStorageOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        builder.AddCasPaxosAdoNet();

        // These are the registrations of AddAdoNetGrainStorage, except that the storage does not take part in the
        // silo's start.
        configure(builder.Services.AddOptions<AdoNetGrainStorageOptions>(name));
        builder.Services.PostConfigure<AdoNetGrainStorageOptions>(name, options => CheckConnection(name, options));
        builder.Services.AddTransient<IConfigurationValidator>(services => new AdoNetGrainStorageOptionsValidator(
            services.GetRequiredService<IOptionsMonitor<AdoNetGrainStorageOptions>>().Get(name), name));
        builder.Services.ConfigureNamedOptionForLogging<AdoNetGrainStorageOptions>(name);
        builder.Services.AddTransient<
            IPostConfigureOptions<AdoNetGrainStorageOptions>,
            DefaultStorageProviderSerializerOptionsConfigurator<AdoNetGrainStorageOptions>>();
        builder.Services.AddTransient<
            IPostConfigureOptions<AdoNetGrainStorageOptions>,
            DefaultAdoNetGrainStorageOptionsHashPickerConfigurator>();
        builder.Services.AddGrainStorage(
            name, static (services, key) => new DeferredAdoNetStorage(AdoNetGrainStorageFactory.Create(services, key)));
        return builder;
    }

    /// <summary>Orleans passes the text on as it is, and the errors of its driver would appear in our log.</summary>
    private static void CheckConnection(string name, AdoNetGrainStorageOptions options)
    {
        try
        {
            if (options.ConnectionString is { } text && new StorageDatabase(options, serviceId: "").CanRead)
            {
                options.ConnectionString = ConnectionForms.ForDriver(text);
            }
        }
        catch (FormatException wrong)
        {
            throw new OrleansConfigurationException(
                $"The connection string of grain storage '{name}' cannot be read: {wrong.Message}.");
        }
    }
}
