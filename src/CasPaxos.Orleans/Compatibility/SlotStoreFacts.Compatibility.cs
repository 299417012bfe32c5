namespace CasPaxos.Orleans;

public sealed partial record SlotStoreFacts
{
    /// <summary>Deconstructs without <see cref="LinearizableReads"/>.</summary>
    public void Deconstruct(out string? Problem, out string? Server) => (Problem, Server, _) = this;
}
