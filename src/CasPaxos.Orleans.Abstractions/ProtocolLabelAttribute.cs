using System.Globalization;
using CasPaxos.Registers;
using Orleans.Metadata;

namespace CasPaxos.Orleans;

/// <summary>
/// Writes the protocol version into the manifest of every silo that has this library, with or without the register
/// service. A silo whose manifest has the interface without it counts as one of protocol 1.
/// </summary>
[AttributeUsage(AttributeTargets.Interface)]
internal sealed class ProtocolLabelAttribute : Attribute, IGrainInterfacePropertiesProviderAttribute
{
    public const string Property = "caspaxos.protocol";

    public void Populate(IServiceProvider services, Type interfaceType, Dictionary<string, string> properties) =>
        properties[Property] = Versions.Protocol.ToString(CultureInfo.InvariantCulture);
}
