namespace CasPaxos.Orleans.Validation;

/// <summary>Marks an age for which a configuration can say never, which means 0.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class MayBeNeverAttribute : Attribute;
