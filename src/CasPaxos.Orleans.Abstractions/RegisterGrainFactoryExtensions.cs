using System.Globalization;
using System.Runtime.CompilerServices;
using CasPaxos.Registers;
using Microsoft.Extensions.DependencyInjection;

namespace CasPaxos.Orleans;

/// <summary>Gives access to registers from <see cref="IGrainFactory"/> and <see cref="IClusterClient"/>.</summary>
/// <remarks>
/// The key of a register is its id as text, whatever the type of the id: <c>42</c> and <c>"42"</c> name the same
/// register. A Guid is written as <c>xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx</c>, in lower case.
/// </remarks>
public static class RegisterGrainFactoryExtensions
{
    private static readonly ConditionalWeakTable<IGrainFactory, IRegisterClient> Clients = new();
    private static readonly ConditionalWeakTable<IGrainFactory, IServiceProvider> Services = new();

    /// <param name="grains">The cluster.</param>
    extension(IGrainFactory grains)
    {
        /// <summary>
        /// Returns the client for untyped registers: the one among the services, or else one with the default options.
        /// </summary>
        public IRegisterClient GetRegisterClient()
        {
            ArgumentNullException.ThrowIfNull(grains);
            return Clients.GetValue(grains, static factory =>
                ServicesOf(factory)?.GetService<IRegisterClient>() ?? new GrainRegisterClient(factory));
        }

        /// <summary>Returns the register of a string, with values of one type.</summary>
        /// <param name="id">1 to 1,024 bytes of UTF-8.</param>
        /// <param name="serializer">Converts values to bytes; null for JSON.</param>
        /// <exception cref="ArgumentException">The id is invalid.</exception>
        public Register<T> GetRegister<T>(string id, IRegisterSerializer<T>? serializer = null) =>
            grains.GetRegisterClient().Register(new RegisterKey(id), serializer);

        /// <summary>Returns the register of a Guid, with values of one type.</summary>
        public Register<T> GetRegister<T>(Guid id, IRegisterSerializer<T>? serializer = null) =>
            grains.GetRegister(id.ToString("D"), serializer);

        /// <summary>Returns the register of an integer, with values of one type.</summary>
        public Register<T> GetRegister<T>(long id, IRegisterSerializer<T>? serializer = null) =>
            grains.GetRegister(id.ToString(CultureInfo.InvariantCulture), serializer);
    }

    /// <summary>
    /// Lets the <see cref="IGrainFactory"/> among a client's services find these services. It is another object than
    /// the <see cref="IClusterClient"/>, and its registers would otherwise have no token and no settings.
    /// </summary>
    internal static void ShareServices(IServiceCollection services)
    {
        if (services.LastOrDefault(service => service.ServiceType == typeof(IGrainFactory))
            is not { ImplementationFactory: { } create } orleans)
        {
            return;
        }

        services[services.IndexOf(orleans)] = new(typeof(IGrainFactory), Create, orleans.Lifetime);

        object Create(IServiceProvider provider)
        {
            var factory = (IGrainFactory)create(provider);
            Services.AddOrUpdate(factory, provider);
            return factory;
        }
    }

    private static IServiceProvider? ServicesOf(IGrainFactory grains) =>
        (grains as IClusterClient)?.ServiceProvider ?? (Services.TryGetValue(grains, out var known) ? known : null);
}
