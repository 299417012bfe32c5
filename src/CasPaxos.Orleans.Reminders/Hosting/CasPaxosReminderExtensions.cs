using CasPaxos.Orleans;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Moving;
using CasPaxos.Orleans.Validation;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Providers;

[assembly: RegisterProvider("CasPaxos", "Reminders", "Silo", typeof(CasPaxosReminderProvider))]

namespace Orleans.Hosting;

/// <summary>Adds Orleans reminders in registers to silos.</summary>
public static class CasPaxosReminderExtensions
{
    /// <summary>
    /// Adds reminders in registers. They use the silo's register service, which AddCasPaxos adds, or the databases that
    /// the options name.
    /// </summary>
    /// <param name="builder">The silo.</param>
    /// <param name="configure">Sets options; null for the silo's register service and the defaults.</param>
    /// <remarks>
    /// The keys of the registers begin with <c>reminders/</c>. A majority of the service's slots must be in databases
    /// or on nodes, since slots in grain storage cannot be listed. A silo with invalid options does not start: an
    /// <see cref="OrleansConfigurationException"/> names them.
    /// </remarks>
    public static ISiloBuilder UseCasPaxosReminders(
        this ISiloBuilder builder, Action<CasPaxosReminderOptions>? configure = null) =>
        builder.ConfigureServices(services => services.UseCasPaxosReminders(configure));

    /// <summary>Does the same with options from a section such as <c>Orleans:Reminders</c>.</summary>
    public static ISiloBuilder UseCasPaxosReminders(this ISiloBuilder builder, IConfiguration section) =>
        builder.UseCasPaxosReminders(options => options.Configure(section.BindDatabases));

    /// <summary>Does the same with options that depend on services.</summary>
    public static ISiloBuilder UseCasPaxosReminders(
        this ISiloBuilder builder, Action<OptionsBuilder<CasPaxosReminderOptions>> configure) =>
        builder.ConfigureServices(services => services.UseCasPaxosReminders(configure));

    /// <summary>Does the same on the services of a silo.</summary>
    public static IServiceCollection UseCasPaxosReminders(
        this IServiceCollection services, Action<CasPaxosReminderOptions>? configure = null) =>
        services.UseCasPaxosReminders(options => options.Configure(configure ?? (static _ => { })));

    /// <summary>Does the same on the services of a silo, with options that depend on services.</summary>
    public static IServiceCollection UseCasPaxosReminders(
        this IServiceCollection services, Action<OptionsBuilder<CasPaxosReminderOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        services.AddReminders();
        configure(services.AddProviderOptions<CasPaxosReminderOptions, CasPaxosReminderOptions.Validator>());
        ProviderHosts.AddTo(services, static provider => provider.GetService<IReminderTable>());
        services.TryAddSingleton(Make);
        GrainPresence.AddTo(services);
        services.TryAddSingleton(
            static provider => ActivatorUtilities.CreateInstance<MissedTicks>(provider, TimeProvider.System));
        services.TryAddSingleton<FirstTicks>();
        services.TryAddEnumerable(
            ServiceDescriptor.Singleton<ILifecycleParticipant<ISiloLifecycle>, MoveUnlessReplaced>());
        return services.AddSingleton(static provider => provider.GetRequiredService<ReminderMove>().Table);
    }

    private static ReminderMove Make(IServiceProvider services)
    {
        var options = services.GetRequiredService<IOptions<CasPaxosReminderOptions>>().Value;
        var serviceId = services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId;
        var own = !options.HasDatabases ? null : options.ToHostOptions("reminders") with
        {
            ErasePrefix = new ReminderKeys(serviceId).Prefix,
            EraseInterval = TimeSpan.FromHours(1),
        };
        var registers = services.GetRequiredService<ProviderHosts>().Connect(own);
        return new ReminderMove(serviceId, options, registers, new MoveMembers(services), services);
    }

    /// <summary>A replaced table must not be made, or the silo would wait for its databases.</summary>
    private sealed class MoveUnlessReplaced(IServiceProvider services, IOptions<CasPaxosReminderOptions> options)
        : ILifecycleParticipant<ISiloLifecycle>
    {
        public void Participate(ISiloLifecycle lifecycle)
        {
            if (options.Value.MovePhase != MovePhase.None
                || services.GetService<IReminderTable>() is CasPaxosReminderTable)
            {
                services.GetRequiredService<ReminderMove>().Participate(lifecycle);
                services.GetRequiredService<MissedTicks>().Participate(lifecycle);
                services.GetRequiredService<FirstTicks>().Participate(lifecycle);
            }
        }
    }
}

/// <summary>
/// Adds the reminders of the configuration, for <c>Orleans:Reminders:ProviderType</c> = <c>CasPaxos</c>.
/// </summary>
internal sealed class CasPaxosReminderProvider : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection)
    {
        builder.AddRegistersOf(configurationSection);
        builder.UseCasPaxosReminders(configurationSection);
    }
}
