using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Metadata;
using Orleans.Transactions.Abstractions;

namespace CasPaxos.Orleans.Guarding;

/// <summary>
/// Puts the guard around whichever <see cref="INamedTransactionalStateStorageFactory"/> an activation's services have.
/// </summary>
/// <remarks>
/// A registration of that service would lose against a later <c>Add</c> of the application, and defeat a later
/// <c>TryAdd</c>. So the activation gets other services instead, only while its lifecycle starts. Orleans can set up a
/// transactional state at no other time.
/// </remarks>
internal sealed class GuardInstaller(TransactionGuard guard, GuardedGrains silo)
    : IConfigureGrainContextProvider, IConfigureGrainContext
{
    /// <summary>Where an activation keeps its services; null if Orleans has changed that.</summary>
    public static FieldInfo? ScopeField { get; } = Type.GetType(DrainInternals.Activation)
        ?.GetFields(BindingFlags.NonPublic | BindingFlags.Instance)
        .Where(static one => one.FieldType == typeof(IServiceScope)).ToList() is [var only] ? only : null;

    public bool TryGetConfigurator(
        GrainType grainType, GrainProperties properties, [NotNullWhen(true)] out IConfigureGrainContext? configurator)
    {
        configurator = guard.HasTransactions ? this : null;
        return configurator is not null;
    }

    public void Configure(IGrainContext context)
    {
        if (ScopeField!.DeclaringType!.IsInstanceOfType(context))
        {
            var scope = new Scope(silo, context, (IServiceScope)ScopeField.GetValue(context)!);
            context.ObservableLifecycle.Subscribe(nameof(GuardInstaller), GrainLifecycleStage.First, scope.EnterAsync);
            context.ObservableLifecycle.Subscribe(nameof(GuardInstaller), GrainLifecycleStage.Last, scope.LeaveAsync);
        }
    }

    /// <summary>It stays in place if the activation fails meanwhile, so it passes its disposal on.</summary>
    private sealed class Scope(GuardedGrains silo, IGrainContext grain, IServiceScope inner)
        : IServiceScope, IKeyedServiceProvider, IAsyncDisposable
    {
        public IServiceProvider ServiceProvider => this;

        public Task EnterAsync(CancellationToken _) => UseAsync(this);

        public Task LeaveAsync(CancellationToken _) => UseAsync(inner);

        public object? GetService(Type serviceType)
        {
            var service = inner.ServiceProvider.GetService(serviceType);
            return serviceType == typeof(INamedTransactionalStateStorageFactory) && service is not null
                ? new GuardedStorageFactory(
                    (INamedTransactionalStateStorageFactory)service,
                    inner.ServiceProvider.GetRequiredService<IGrainContextAccessor>(),
                    silo)
                : service;
        }

        public object? GetKeyedService(Type serviceType, object? serviceKey) =>
            inner.ServiceProvider.GetKeyedService(serviceType, serviceKey);

        public object GetRequiredKeyedService(Type serviceType, object? serviceKey) =>
            inner.ServiceProvider.GetRequiredKeyedService(serviceType, serviceKey);

        public void Dispose() => inner.Dispose();

        public ValueTask DisposeAsync() => new AsyncServiceScope(inner).DisposeAsync();

        private Task UseAsync(IServiceScope scope)
        {
            ScopeField!.SetValue(grain, scope);
            return Task.CompletedTask;
        }
    }
}
