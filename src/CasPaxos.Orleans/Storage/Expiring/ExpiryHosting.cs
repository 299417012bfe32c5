using System.Diagnostics.CodeAnalysis;
using CasPaxos.Orleans.Direct;
using CasPaxos.Orleans.Expiry;
using CasPaxos.Orleans.Health;
using CasPaxos.Partitions;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Metadata;
using Orleans.Storage;

namespace CasPaxos.Orleans.Storage.Expiring;

/// <summary>Connects the expiry of one storage to the lifecycles of its silo, and of the silo's grains.</summary>
internal sealed partial class ExpiryHosting(IServiceProvider services, string name)
    : ILifecycleParticipant<ISiloLifecycle>, IConfigureGrainContextProvider, IConfigureGrainContext
{
    private bool _participates;

    /// <summary>Null if expiry is off.</summary>
    private StateExpiry? _expiry;

    /// <summary>A storage can be added twice.</summary>
    public static void AddTo(IServiceCollection services, string name)
    {
        services.TryAddKeyedSingleton(name, (provider, _) => new ExpiryHosting(provider, name));
        services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(Find);
        services.AddSingleton<IConfigureGrainContextProvider>(Find);

        ExpiryHosting Find(IServiceProvider provider) => provider.GetRequiredKeyedService<ExpiryHosting>(name);
    }

    /// <summary>Returns the way to the clocks of the cluster that has these registers.</summary>
    public static UpdateExpiry Connect(IRegisterClient registers) => async (change, cancellationToken) =>
    {
        // A host that opens at its first use has no client before. An ordinary read opens it.
        var any = new RegisterKey(ReservedKeys.Grains);
        if (registers.Find<HostedRegisters>() is { IsOpen: false } hosted
            && await hosted.GetAsync(any, cancellationToken) is Outcome.Unavailable closed)
        {
            throw hosted.ToException(any, closed);
        }

        var client = HostedRegisters.ClientOf(registers) ?? throw new NotSupportedException(
            $"Expiry needs a client of this library. Derive a decorator from {nameof(DelegatingRegisterClient)}.");
        await ExpiryRecords.In(client).UpdateAsync(change, cancellationToken);
    };

    /// <summary>Returns the team that has a register. The clock must have been read, which opens the host.</summary>
    public static int TeamOf(IRegisterClient registers, RegisterKey key) =>
        HostedRegisters.ClientOf(registers)?.Configuration.For(key).Holder.Team ?? 0;

    public void Participate(ISiloLifecycle lifecycle)
    {
        var options = services.GetRequiredService<IOptionsMonitor<CasPaxosGrainStorageOptions>>().Get(name);
        if (Interlocked.Exchange(ref _participates, true) || !ExpiryOptions.AreGiven(options))
        {
            return;
        }

        var logger = services.GetRequiredService<ILogger<ExpiryWatch>>();
        if (services.GetKeyedService<IGrainStorage>(name) is not (CasPaxosGrainStorage or MovingGrainStorage))
        {
            throw new OrleansConfigurationException(
                $"The grain storage '{name}' has settings of expiry, but another storage was added under its name " +
                "later. Give one of them another name.");
        }

        ExpiryOptions.FindUnknown(options, services).ToList().ForEach(type => LogUnknownType(logger, type));
        ExpiryOptions.FindUnknownStates(options, services).ToList()
            .ForEach(rule => LogUnknownState(logger, rule.State, rule.Type));
        var parts = services.GetRequiredKeyedService<StorageParts>(name);
        if (parts.Expiry.IsOn)
        {
            _expiry = parts.Expiry;
            _expiry.WarnOfExempt();
            parts.Registers.Find<HostedRegisters>()?.Needs.Add("expiry");
            var watch = new ExpiryWatch(_expiry.Keeper, _expiry.Sweep, TimeProvider.System, logger)
            {
                States = _expiry,
                Health = services.GetService<HealthSources>(),
            };
            watch.AddJobs(
                job => JobRunner.Of(services).Add(lifecycle, job), PlaceSweep(_expiry.Keeper.Silo, parts.Registers));
        }
    }

    public static JobPlace PlaceSweep(IExpirySilo silo, IRegisterClient registers)
    {
        var caretaker = registers.Find<HostedRegisters>()?.Caretaker;
        return JobPlace.Caretaker(
            () => silo.FindShare(registers) is { } share ? share.Own.Count > 0 : IsSweeper(silo, caretaker));
    }

    /// <summary>Stateless workers never migrate.</summary>
    public bool TryGetConfigurator(
        GrainType grainType, GrainProperties properties, [NotNullWhen(true)] out IConfigureGrainContext? configurator)
    {
        var placement = properties.Properties.GetValueOrDefault(WellKnownGrainTypeProperties.PlacementStrategy);
        var type = ScannedState.NameOf(grainType.ToString());
        configurator = placement != "StatelessWorkerPlacement"
            && _expiry?.Keeper.Settings.Rules.Any(rule => (rule.Type ?? type) == type) == true
            ? this
            : null;
        return configurator is not null;
    }

    public void Configure(IGrainContext context) =>
        context.ObservableLifecycle.AddMigrationParticipant(new Migration(_expiry!, context.GrainId));

    /// <summary>True on the caretaker. Without one, the silo with the lowest name sweeps.</summary>
    /// <param name="silo">This silo.</param>
    /// <param name="caretaker">Null if no host of this silo owns the registers.</param>
    public static bool IsSweeper(IExpirySilo silo, JobPlace? caretaker) =>
        caretaker?.IsHere() ?? silo.ListLive().Min(StringComparer.Ordinal) == silo.Self;

    [LoggerMessage(4024, LogLevel.Warning,
        "ExpiryRules names '{Name}', but this silo has no grain of that type or class.")]
    private static partial void LogUnknownType(ILogger logger, string name);

    [LoggerMessage(4025, LogLevel.Warning,
        "ExpiryRules names the state '{State}' of '{Type}', but the grain's class declares no such state. Correct " +
        "the name, unless the grain creates that state itself.")]
    private static partial void LogUnknownState(ILogger logger, string? state, string? type);

    /// <summary>A grain that migrates takes its states along, and the next silo does not see it read them.</summary>
    private sealed class Migration(StateExpiry expiry, GrainId grain) : IGrainMigrationParticipant
    {
        private string Key => $"caspaxos.expiry.{expiry.Keeper.Settings.Storage}";

        public void OnDehydrate(IDehydrationContext dehydrationContext) =>
            dehydrationContext.TryAddValue(Key, expiry.Held.NamesOf(grain));

        public void OnRehydrate(IRehydrationContext rehydrationContext) =>
            expiry.HoldMigrated(grain, rehydrationContext.TryGetValue(Key, out string[]? states) ? states ?? [] : []);
    }
}
