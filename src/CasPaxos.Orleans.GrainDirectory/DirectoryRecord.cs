using System.Text.Json;

namespace CasPaxos.Orleans;

/// <summary>
/// The stored address of a grain's activation, as JSON, which any tool can show. The register's key contains the
/// grain's id.
/// </summary>
/// <param name="Format">The version of the encoding; <see cref="FormatNow"/>.</param>
/// <param name="Silo">The silo, in Orleans' format: <c>10.1.2.3:11111@5678</c>.</param>
/// <param name="Activation">The activation, in Orleans' format.</param>
/// <param name="MembershipVersion">
/// The version of the membership table when the activation was registered. A silo that is missing in a newer table is
/// dead.
/// </param>
internal sealed record DirectoryRecord(int Format, string Silo, string Activation, long MembershipVersion)
{
    /// <summary>The encoding that this code writes, and the newest that it reads.</summary>
    public const int FormatNow = 1;

    // Refuse incomplete records: calls cannot be sent to half an address.
    private static readonly JsonSerializerOptions Json = new(JsonSerializerOptions.Web)
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        TypeInfoResolver = FormattedJson.Resolver,
    };

    public static byte[] Encode(GrainAddress address) => JsonSerializer.SerializeToUtf8Bytes(
        new DirectoryRecord(
            FormatNow,
            address.SiloAddress!.ToParsableString(),
            address.ActivationId.ToParsableString(),
            address.MembershipVersion.Value),
        Json);

    /// <summary>Decodes the value of a register; null if the register does not exist.</summary>
    /// <exception cref="InvalidDataException">The value is not an address, or has an unknown format.</exception>
    public static GrainAddress? Decode(RegisterKey key, GrainId grain, Snapshot snapshot)
    {
        if (!snapshot.Exists)
        {
            return null;
        }

        var record = FormattedJson.Decode<DirectoryRecord>(
            key, "address of a grain", FormatNow, Json, () => snapshot.Payload);
        try
        {
            return new GrainAddress
            {
                GrainId = grain,
                SiloAddress = SiloAddress.FromParsableString(record.Silo),
                ActivationId = ActivationId.FromParsableString(record.Activation),
                MembershipVersion = new MembershipVersion(record.MembershipVersion),
            };
        }
        catch (Exception failure)
            when (failure is FormatException or ArgumentException or OverflowException or IndexOutOfRangeException)
        {
            throw new InvalidDataException(
                $"Register '{key}' does not contain the address of a grain: silo '{record.Silo}', activation " +
                $"'{record.Activation}'. {failure.Message}",
                failure);
        }
    }
}
