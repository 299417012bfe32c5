using System.Reflection;
using System.Runtime.Loader;
using CasPaxos.Orleans.Wire;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Serialization.Configuration;
using Orleans.Serialization.Serializers;

namespace CasPaxos.Orleans;

/// <summary>
/// Gives Orleans the generated code of these libraries, and of the parts of Orleans that they use. Orleans finds it
/// through attributes that only its C# generator puts on a host, or if an assembly happens to be loaded early.
/// </summary>
internal sealed class OwnSerializers(IServiceProvider services) : IConfigureOptions<TypeManifestOptions>
{
    public static void AddTo(IServiceCollection services) => services.TryAddEnumerable(
    [
        ServiceDescriptor.Singleton<IConfigureOptions<TypeManifestOptions>, OwnSerializers>(),
        ServiceDescriptor.Singleton<ISpecializableCodec, ForeignCauses>(),
    ]);

    /// <summary>Each library that the host uses has added its services by now, and so it is loaded.</summary>
    public void Configure(TypeManifestOptions options)
    {
        var context = AssemblyLoadContext.GetLoadContext(typeof(OwnSerializers).Assembly)!;
        var libraries = context.Assemblies
            .Where(static one => one.FullName?.StartsWith("CasPaxos.Orleans", StringComparison.Ordinal) == true)
            .ToList();
        var parts = libraries.SelectMany(static library => library.GetCustomAttributes<ApplicationPartAttribute>())
            .Select(static part => part.AssemblyName).Distinct()
            .Select(name => context.LoadFromAssemblyName(new(name)));

        // Generated code does nothing if it has run on these options before.
        foreach (var generated in libraries.Union(parts)
            .SelectMany(static part => part.GetCustomAttributes<TypeManifestProviderAttribute>()))
        {
            var provider = ActivatorUtilities.CreateInstance(services, generated.ProviderType);
            ((IConfigureOptions<TypeManifestOptions>)provider).Configure(options);
        }
    }
}
