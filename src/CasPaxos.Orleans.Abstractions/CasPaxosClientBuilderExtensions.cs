using CasPaxos.Coordination;
using CasPaxos.Orleans;
using CasPaxos.Orleans.Health;
using CasPaxos.Orleans.Validation;
using CasPaxos.Registers;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;

namespace Orleans.Hosting;

/// <summary>Registers for Orleans clients.</summary>
public static class CasPaxosClientBuilderExtensions
{
    /// <summary>
    /// Adds an <see cref="IRegisterClient"/> and a <see cref="Coordinator"/> to the services. They use the registers of
    /// the cluster that the client is connected to.
    /// </summary>
    /// <param name="builder">The client.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    public static IClientBuilder AddCasPaxos(
        this IClientBuilder builder, Action<GrainRegisterClientOptions>? configure = null) =>
        builder.AddCasPaxos(options => options.Configure(configure ?? (static _ => { })));

    /// <summary>Does the same with options from a section such as <c>CasPaxos:Client</c>.</summary>
    public static IClientBuilder AddCasPaxos(this IClientBuilder builder, IConfiguration section) =>
        builder.AddCasPaxos(options => options.Configure(section.BindTo));

    /// <summary>Does the same with options that depend on services.</summary>
    /// <param name="builder">The client.</param>
    /// <param name="configure">Sets options.</param>
    /// <remarks>
    /// A client with invalid options does not start: an <see cref="OrleansConfigurationException"/> names them.
    /// </remarks>
    public static IClientBuilder AddCasPaxos(
        this IClientBuilder builder, Action<OptionsBuilder<GrainRegisterClientOptions>> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        configure(builder.Services
            .AddProviderOptions<GrainRegisterClientOptions, GrainRegisterClientOptionsValidator>());
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<IHealthSource, ServiceHealth>());
        builder.Services.TryAddSingleton<IRegisterClient>(services => new GrainRegisterClient(
            services.GetRequiredService<IGrainFactory>(),
            services.GetRequiredService<IOptions<GrainRegisterClientOptions>>().Value,
            services.GetService<TimeProvider>()));
        builder.Services.TryAddSingleton(static services => new Coordinator(
            services.GetRequiredService<IRegisterClient>(),
            services.GetRequiredService<IOptions<GrainRegisterClientOptions>>().Value.Coordination));
        builder.Services.TryAddSingleton<IRegisterLock>(static services => services.GetRequiredService<Coordinator>());
        return builder;
    }
}
